package bundle

import (
	"context"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// A Stream has the images that an image stream lists.
type Stream struct {
	Repository string
	Locked     bool            // the repository belongs to an earlier project of the same name
	Pushed     []digest.Digest // images that no other registry has
	Imported   []digest.Digest // images that can also be pulled through
	Stored     []digest.Digest // images and platforms that the registry has just found complete; the load skips them
	Examined   bool            // the registry has set Stored, so its copies of other images may be corrupt
}

// A StreamsReport is the result of [Loader.LoadStreams]. An image counts once for each stream that lists it.
type StreamsReport struct {
	Images    int   `json:"images"`    // listed images that the registry has now
	Manifests int   `json:"manifests"` // manifests that were pushed
	Blobs     int   `json:"blobs"`     // blobs that were sent
	Bytes     int64 `json:"bytes"`     // bytes that were sent
	Upstream  int   `json:"upstream"`  // imported images that were skipped, because the volume has no complete copy
	Unlisted  int   `json:"unlisted"`  // manifests in the volume that no stream lists
	// Locked lists the repositories that were skipped.
	Locked []string `json:"locked,omitempty"`
	// Refused lists the images that are blocked or that Admit refused.
	Refused []Refusal `json:"refused,omitempty"`
	// Failed lists the images that are missing, corrupt or in a retired format, and the repositories to which the
	// registry denied a push.
	Failed []Refusal `json:"failed,omitempty"`
}

// Complete reports whether the load leaves nothing to repair.
func (r StreamsReport) Complete() bool { return len(r.Locked)+len(r.Refused)+len(r.Failed) == 0 }

// LoadStreams loads each listed image into the repository of each stream that lists it, and sets no tags. If the caller
// is an administrator, quotas do not apply. Prefix and MaxDepth must not be set. After any failure, another call does
// the remaining work.
//
// Each stream is a load of its own, so only its manifests are in memory. The registry mounts the blobs that earlier
// streams have brought.
func (l Loader) LoadStreams(ctx context.Context, from Volume, streams []Stream) (StreamsReport, error) {
	return mindingBlocks(l, func(l Loader) (StreamsReport, error) { return l.loadStreams(ctx, from, streams) })
}

func (l Loader) loadStreams(ctx context.Context, from Volume, streams []Stream) (r StreamsReport, err error) {
	l.To.why = string(meta.WayStreamsLoad)
	l.earlier = map[digest.Digest]string{}
	p := &streamPlan{Volume: from, to: l.To, listed: map[digest.Digest]bool{}, counted: map[digest.Digest]Blob{}}
	var sources []*streamSource
	var done, total int64
	for _, stream := range streams {
		s, err := p.source(ctx, stream)
		if err != nil {
			return r, err
		}
		if stream.Locked {
			r.Locked = append(r.Locked, stream.Repository)
			continue
		}
		sources = append(sources, s)
		total += s.newBytes
	}
	r.Unlisted = p.unlisted()
	if progress := l.Progress; progress != nil {
		l.Progress = func(part, whole int64) { // scaled, so that shared blobs count once
			progress(done+int64(float64(part)/float64(max(whole, 1))*float64(sources[0].newBytes)), total)
		}
	}
	for ; len(sources) > 0; sources = sources[1:] {
		if err := l.loadStream(ctx, sources[0], &r); err != nil {
			return r, registryFull(err, total-done)
		}
		done += sources[0].newBytes
	}
	return r, nil
}

// loadStream loads one stream, and adds the result to r. It returns only the errors that also affect other streams.
func (l Loader) loadStream(ctx context.Context, s *streamSource, r *StreamsReport) error {
	l.suspect = s.suspect
	o := newLoadJob(l, s)
	err := o.plan(ctx)
	if err == nil {
		err = o.run(ctx)
	}
	r.Manifests += o.report.Manifests
	r.Blobs += o.report.Blobs
	r.Bytes += o.report.Bytes
	r.Refused = append(r.Refused, o.report.Refused...)
	if statusOf(err) == http.StatusForbidden {
		r.Failed = append(r.Failed, Refusal{Name: s.Repository, Why: err.Error()})
		return nil
	}
	if err != nil {
		return err
	}
	for _, b := range s.blobs {
		l.earlier[b.Digest] = s.Repository
	}
	r.countImages(s, o)
	return nil
}

// countImages adds the outcome of each listed image after the load j.
func (r *StreamsReport) countImages(s *streamSource, j *loadJob) {
	damaged := map[string]string{}
	for _, one := range j.report.Damaged {
		damaged[one.Name] = one.Why
	}
	counted := map[string]bool{}
	for _, one := range j.report.Refused {
		counted[one.Name] = true
	}
	repo := j.repos[0]
	for i, d := range slices.Concat(s.Pushed, s.Imported) {
		name, pushed := s.Repository+"@"+d.String(), i < len(s.Pushed)
		switch {
		case counted[name]:
		case slices.Contains(s.schema1, d):
			r.Failed = append(r.Failed, Refusal{Name: name, Why: "Docker schema 1 is not supported: rebuild the image, " +
				"or convert it from its old registry with skopeo copy --format v2s2, which changes its digest"})
		case pushed && damaged[name] != "":
			r.Failed = append(r.Failed, Refusal{Name: name, Why: damaged[name]})
		case pushed, s.stored[d], repo.present[d] && repo.bad[d] == "":
			r.Images++
		default:
			r.Upstream++
		}
		counted[name] = true
	}
}
