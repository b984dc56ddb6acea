package keep

import (
	"context"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// A Job is a way in which images are removed, or a set of such ways.
type Job uint16

// These are the jobs that a reason can bind.
const (
	Pruning          Job = 1 << iota
	PruningHeld          // skerry prune --held
	StrictestPruning     // the pruner with any settings, at any time
	Retention
	Eviction
	Collection // of images that are deleted already
	Removal    // skerry rm, and the console
	Deletion   // of the parts of an image that a client deletes
	Report     // with Retention, for the report on the disk
)

// Sources selects reasons by the cost of their sources. A job can skip the costly ones while it would delete nothing.
type Sources uint8

// These are the selections of sources.
const (
	All Sources = iota
	Cheap
	Costly
)

// A Query asks for the images that a job must keep.
type Query struct {
	Job     Job
	Sources Sources
	Young   time.Duration // how long a pod counts after its end
	Search  Search
	Pulls   PullClock // only the pruners need it

	repo meta.RepoName // if not empty, a source may omit the other repositories
}

// reasons returns the rows that the query selects.
func (q Query) reasons() []reason {
	return slices.DeleteFunc(reasons(), func(r reason) bool {
		return r.binds&q.Job == 0 || q.Sources == Cheap && r.costly || q.Sources == Costly && !r.costly
	})
}

// Keepers is like a [Guard], but returns the images of each source with the reason to keep them.
type Keepers = func(context.Context) ([]deletion.Keeper, error)

// Keepers returns the Keepers for one run of a job.
func (l *List) Keepers(q Query) Keepers {
	var sources []Keepers
	for _, r := range q.reasons() {
		switch {
		case r.keepers != nil:
			sources = append(sources, func(ctx context.Context) ([]deletion.Keeper, error) { return r.keepers(l, ctx) })
		case r.images != nil:
			sources = append(sources, withReason(r.images(l, q), r.why))
		}
	}

	return func(ctx context.Context) (all []deletion.Keeper, _ error) {
		for _, source := range sources {
			keepers, err := source(ctx)
			if err != nil {
				return nil, err
			}
			all = append(all, keepers...)
		}
		return all, nil
	}
}

func withReason(guard Guard, why error) Keepers {
	return func(ctx context.Context) ([]deletion.Keeper, error) {
		images, err := guard(ctx)
		if err != nil || images == nil {
			return nil, err
		}
		return []deletion.Keeper{{Images: images, Why: why}}, nil
	}
}

// Guard is [List.Keepers] without the reasons.
func (l *List) Guard(q Query) Guard {
	keepers := l.Keepers(q)
	return func(ctx context.Context) (used meta.InUse, _ error) {
		all, err := keepers(ctx)
		for _, k := range all {
			used = Union(used, k.Images)
		}
		return used, err
	}
}

// Both returns a Guard with the images of a and b.
func Both(a, b Guard) Guard {
	return func(ctx context.Context) (meta.InUse, error) {
		first, err := a(ctx)
		if err != nil {
			return nil, err
		}
		second, err := b(ctx)
		return Union(first, second), err
	}
}

// Held returns [meta.Prune].Held for a job. It is nil if no reason keeps untagged images as such.
func (l *List) Held(q Query) (func(meta.Loose) bool, error) {
	var sources []func(meta.Loose) bool
	for _, r := range q.reasons() {
		if r.untagged == nil {
			continue
		}
		source, err := r.untagged(l, q)
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
	}
	if len(sources) == 0 {
		return nil, nil
	}

	return func(m meta.Loose) bool {
		return slices.ContainsFunc(sources, func(keeps func(meta.Loose) bool) bool { return keeps(m) })
	}, nil
}

// Revisions selects the events in the history of a tag that must stay, with their images.
type Revisions = func(meta.RepoName, meta.Tag) func(generation int64) bool

// Needed returns [meta.Prune].Needed for a job.
func (l *List) Needed(q Query) Revisions {
	var sources []Revisions
	for _, r := range q.reasons() {
		if r.revisions != nil {
			sources = append(sources, r.revisions(l, q))
		}
	}

	return func(repo meta.RepoName, tag meta.Tag) func(int64) bool {
		ofTag := make([]func(int64) bool, len(sources))
		for n, source := range sources {
			ofTag[n] = source(repo, tag)
		}
		return func(generation int64) bool {
			return slices.ContainsFunc(ofTag, func(needs func(int64) bool) bool { return needs(generation) })
		}
	}
}
