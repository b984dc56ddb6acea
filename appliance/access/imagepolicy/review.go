package imagepolicy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const reviewKind record.Kind[reviewRecord] = "ImagePolicyReview"

const (
	reviewName = "cluster"

	reviewEvery  = 24 * time.Hour   // for all tags, because certificates expire and upstreams change
	reviewValid  = 2 * reviewEvery  // an older record counts as no check
	retryAfter   = 10 * time.Minute // for a repository with unknown verdicts
	namesMax     = 100
	workSlice    = 25 * time.Millisecond // with the pause, a review takes a quarter of one core
	workPause    = 3 * workSlice
	repeatFactor = 20 // a changed repository waits so many times the duration of its last review, up to repeatMax
	repeatMax    = time.Hour
)

type reviewRecord struct {
	Policy digest.Digest `json:"policy"` // of the data of the ConfigMap
	api.PolicyReview
}

// policyHash returns the data of the ConfigMap with its hash.
func (p *Policy) policyHash() (map[string][]byte, digest.Digest, error) {
	data, err := p.Objects.ConfigMap(resource.ImagePolicy)
	if err != nil {
		return nil, "", err
	}
	text, err := json.Marshal(data) // it sorts the keys
	return data, digest.FromBytes(text), err
}

// currentReview returns the stored review, or nil if that is unreadable, old, or of another policy (I15).
func (p *Policy) currentReview() *api.PolicyReview {
	_, hash, _ := p.policyHash() // "" after an error
	stored, err := reviewKind.Get(p.Meta.DB, "", reviewName)
	if err != nil || stored.Policy != hash || p.Now().Sub(stored.Time).Abs() > reviewValid {
		return nil
	}
	return &stored.PolicyReview
}

// A reviewer keeps the record up to date during one leadership. It is for one goroutine.
type reviewer struct {
	judge
	result reviewRecord
	index  uint64                       // of the log; due has the changes up to here
	repos  map[meta.RepoName]repoReview // the last results, if they have findings or took long
	due    map[meta.RepoName]time.Time  // when a repository is reviewed again
	paused time.Time                    // the end of the last pause
}

type repoReview struct {
	rejected, unknown api.PolicyTags
	notBefore         time.Time // of the next review
}

// Lead checks the stored tags against the policy until ctx ends. ctx must end with the leadership.
func (p *Policy) Lead(ctx context.Context) error {
	r := &reviewer{Policy: p}
	failing := false
	for pacer := wait.NewPacer(time.Second, p.Meta.Changed); pacer.Next(ctx, true); {
		err := r.round(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			p.Log.WarnContext(ctx, "cannot check stored images against the image policy", "err", err)
		}
		failing = err != nil
	}
	return nil
}

// round reviews the repositories that are due, and stores the result if it differs from the record.
func (r *reviewer) round(ctx context.Context) error {
	stored, missing := reviewKind.Stored(r.Meta.DB, "", reviewName)
	data, hash, err := r.policyHash()
	if errors.Is(err, meta.ErrNotFound) {
		*r = reviewer{Policy: r.Policy}
		if missing != nil {
			return nil //nolint:nilerr // without a policy, nothing is written
		}
		return reviewKind.Delete(ctx, r.Meta, "", reviewName)
	}
	if err != nil {
		return err
	}

	if now := r.Now(); hash != r.result.Policy || now.Sub(r.result.Time).Abs() >= reviewEvery {
		*r = reviewer{
			judge: r.newJudge(data), result: reviewRecord{hash, api.PolicyReview{Time: now.UTC()}},
			repos: map[meta.RepoName]repoReview{}, due: map[meta.RepoName]time.Time{},
		}
	}
	if err := r.addChanges(); err != nil {
		return err
	}
	r.paused = time.Now()
	for repo, at := range r.due {
		if !time.Now().Before(at) && !r.review(ctx, repo) {
			return nil
		}
	}

	r.result.Rejected, r.result.Unknown = api.PolicyTags{}, api.PolicyTags{}
	for _, repo := range slices.Sorted(maps.Keys(r.repos)) {
		addTags(&r.result.Rejected, r.repos[repo].rejected.Count, r.repos[repo].rejected.Names...)
		addTags(&r.result.Unknown, r.repos[repo].unknown.Count, r.repos[repo].unknown.Names...)
	}
	if doc, err := json.Marshal(r.result); err != nil || bytes.Equal(doc, stored.Doc) {
		return err
	}
	return reviewKind.Put(ctx, r.Meta, "", reviewName, r.result)
}

// addChanges adds the repositories to due whose tags or signatures have changed. At first, these are all.
func (r *reviewer) addChanges() error {
	changes, err := r.Meta.ChangedRepositories(r.index)
	if err == nil && changes.All {
		changes.Names, _, err = r.Meta.Repositories("", math.MaxInt32)
		changes.Names = slices.AppendSeq(changes.Names, maps.Keys(r.repos)) // some may be gone
	}
	if err != nil {
		return err
	}
	for _, repo := range changes.Names {
		r.due[repo] = r.repos[repo].notBefore
	}
	r.index = changes.Index
	return nil
}

// review judges the tags of a repository. It returns false if it was interrupted.
func (r *reviewer) review(ctx context.Context, repo meta.RepoName) bool {
	began := time.Now()
	var found repoReview
	tags, _, err := r.Meta.Tags(repo, "", math.MaxInt32)
	if err != nil && !meta.Absent(err) {
		addTags(&found.unknown, 1, string(repo))
	}
	for _, tag := range tags {
		switch r.stateOf(ctx, repo, tag) {
		case api.PolicyRejected:
			addTags(&found.rejected, 1, string(repo)+":"+string(tag))
		case api.PolicyUnknown:
			addTags(&found.unknown, 1, string(repo)+":"+string(tag))
		}
		if !r.pace(ctx) {
			return false
		}
	}

	pause := min(repeatFactor*time.Since(began), repeatMax)
	found.notBefore = time.Now().Add(pause)
	r.repos[repo] = found
	if found.rejected.Count+found.unknown.Count == 0 && pause < time.Second {
		delete(r.repos, repo) // so most repositories cost nothing in later rounds
	}
	delete(r.due, repo)
	if found.unknown.Count > 0 {
		r.due[repo] = time.Now().Add(max(pause, retryAfter))
	}
	return true
}

// stateOf returns the state of the verdict on a tag, or "" if the tag was deleted meanwhile.
func (r *reviewer) stateOf(ctx context.Context, repo meta.RepoName, tag meta.Tag) string {
	m, err := r.Meta.TagManifest(repo, tag)
	switch {
	case meta.Absent(err):
		return ""
	case err != nil:
		return api.PolicyUnknown
	}
	return r.verdict(ctx, repo, tag, m).State
}

// pace pauses after each slice of work. It returns false if ctx has ended or the policy has changed.
func (r *reviewer) pace(ctx context.Context) bool {
	if time.Since(r.paused) < workSlice {
		return ctx.Err() == nil
	}
	waited := wait.For(ctx, workPause)
	r.paused = time.Now()
	_, hash, _ := r.policyHash() // the next round reports the error
	return waited && hash == r.result.Policy
}

func addTags(to *api.PolicyTags, count int, names ...string) {
	to.Count += count
	to.Names = append(to.Names, names[:min(len(names), namesMax-len(to.Names))]...)
}
