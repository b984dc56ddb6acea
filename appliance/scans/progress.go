package scans

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Progress implements [admission.Scanner].
func (s *Service) Progress(ctx context.Context, repo meta.RepoName, platforms []digest.Digest) admission.Progress {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	a, err := s.ask(ctx, reportRequest{Repositories: []meta.RepoName{repo}, Digests: platforms, ForPush: true})
	if err != nil { // it can have addresses and paths
		s.Log.DebugContext(ctx, "progress of a scan unknown", "repo", repo, "err", err)
		return admission.Progress{Obstacle: "the scanning node is unavailable"}
	}
	return a.Progress
}

// respond answers a request on the scanning node.
func (s *Service) respond(ctx context.Context, spec resource.ScannerSpec, q reportRequest) (reportResponse, error) {
	if !q.ForPush || len(q.Repositories) != 1 {
		return s.buildReport(ctx, spec, q)
	}
	progress, err := s.progressOf(spec, q.Repositories[0], q.Digests)
	return reportResponse{Progress: progress}, err
}

// progressOf judges platforms like the goroutine of the judge, but leaves it to that goroutine to store the verdicts.
func (s *Service) progressOf(
	spec resource.ScannerSpec, repo meta.RepoName, platforms []digest.Digest,
) (p admission.Progress, err error) {
	if spec.Gate == nil { // it has just ended
		return p, nil
	}
	e, done := s.store.acquireNewest()
	defer done()
	r := &reportBuilder{service: s, now: s.Now(), resultSet: e}
	r.ScanState = s.state(spec, e, false)
	if err := r.prepare(spec, &s.gateAllowlist); err != nil {
		return p, err
	}
	j := judge{Service: s, grounds: grounds{policy: spec.Gate.Policy()}, failed: map[image]storedFailure{}}
	if !j.isCurrent(e, spec) {
		if len(r.Problems) > 0 {
			p.Obstacle = clause(r.Problems[0].Message)
		}
		return p, nil
	}
	for _, d := range platforms {
		i := image{repo, d}
		failure, known, err := j.judgeImage(r, i)
		switch {
		case err != nil && !meta.Absent(err):
			return p, err
		case failure != "":
			return admission.Progress{Failed: admission.Verdict{State: admission.Failed, Digest: d, Reason: failure}}, nil
		case !known:
			s.await(i)
		}
		p.Obstacle = cmp.Or(p.Obstacle, s.obstacleOf(i))
	}
	return p, nil
}

// obstacleOf returns why the scan of a platform does not advance, or "".
func (s *Service) obstacleOf(i image) string {
	layers, err := s.imageLayersOf(i)
	failed := func(b meta.Blob) bool { return s.failures.last(task{layer: b.Digest}) != nil }
	download := s.absent.lastError(i.repo, layers.claimed)
	switch {
	case meta.Absent(err):
		return "it was deleted meanwhile"
	case s.failures.last(task{}) != nil:
		return clause(problem.ScansPaused.Row().Title)
	case err != nil, slices.ContainsFunc(layers.unread, failed):
		return "a layer cannot be read"
	case download != nil && !errors.Is(download, errFetching) && !errors.Is(download, errQueued):
		return "a layer cannot be downloaded from the upstream"
	}
	return ""
}

// clause turns the title of a problem into a part of a sentence.
func clause(title string) string {
	return strings.ToLower(title[:1]) + strings.TrimSuffix(title[1:], ".")
}
