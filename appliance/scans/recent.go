package scans

import (
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

const (
	// recentTime is how long an image counts as just pushed. A wrong clock changes only the order of scans.
	recentTime = 10 * time.Minute
	// recentMax keeps a large import from counting as just pushed.
	recentMax = 256
)

// recentPushes has the images that were pushed or imported last, with or without a result.
type recentPushes struct {
	index uint64 // of the log; later changes may be missing
	all   []push // the newest first
}

type push struct {
	image
	at time.Time
}

func (p push) recent(now time.Time) bool { return now.Sub(p.at).Abs() < recentTime }

// update replaces the pushes to a repository, and returns their digests.
func (r *recentPushes) update(repo meta.RepoName, t manifestTree, now time.Time) map[digest.Digest]bool {
	r.all = slices.DeleteFunc(r.all, func(p push) bool { return p.repo == repo || !p.recent(now) })
	for _, m := range t.all {
		if p := (push{image{repo, m.Digest}, m.Put}); len(m.Children) == 0 && p.recent(now) {
			r.all = append(r.all, p)
		}
	}
	slices.SortFunc(r.all, func(a, b push) int { return b.at.Compare(a.at) })
	if len(r.all) > recentMax {
		r.all = slices.Clone(r.all[:recentMax]) // frees the rest
	}
	pushed := map[digest.Digest]bool{}
	for _, p := range r.all {
		if p.repo == repo {
			pushed[p.digest] = true
		}
	}
	return pushed
}

// images returns the images that are still recent, the newest first.
func (r *recentPushes) images(now time.Time) (all []image) {
	for _, p := range r.all {
		if p.recent(now) {
			all = append(all, p.image)
		}
	}
	return all
}
