package scans

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// eachTree calls f for those of the repositories that are scanned.
func (r *scanRound) eachTree(
	ctx context.Context, repos []meta.RepoName, f func(meta.RepoName, manifestTree) error,
) error {
	for _, repo := range repos {
		if !r.spec.Scans(repo) || ctx.Err() != nil {
			continue
		}
		t, err := r.treeOf(repo)
		if err == nil {
			err = f(repo, t)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// platforms returns the selected manifests that are not indexes. If repos is nil, it reads all repositories.
func (r *scanRound) platforms(
	ctx context.Context, repos []meta.RepoName, selected func(image) bool,
) (all []image, err error) {
	if repos == nil {
		if repos, err = r.repositories(); err != nil {
			return nil, err
		}
	}
	err = r.eachTree(ctx, repos, func(repo meta.RepoName, t manifestTree) error {
		for _, m := range t.all {
			if i := (image{repo, m.Digest}); len(m.Children) == 0 && selected(i) {
				all = append(all, i)
			}
		}
		return nil
	})
	return all, err
}

// pendingImages returns the images that need work: first those that clients wait for, then those in use. It also
// renews the list of the layers to fetch.
func (r *scanRound) pendingImages(ctx context.Context) ([]image, error) {
	var overtaken time.Duration
	defer func(start time.Time) { r.surveyTime = time.Since(start) - overtaken }(time.Now())
	next, repos, err := r.beginSurvey()
	if err != nil {
		return nil, err
	}
	var awaited, used, others []image
	var absent []absentLayer
	useOf := r.uses(ctx)
	err = r.eachTree(ctx, repos, func(repo meta.RepoName, t manifestTree) error {
		overtaken += r.overtakeIfDue(ctx)
		if r.finished(repo, t) {
			return nil
		}
		r.recent.update(repo, t, r.Now())
		next.unfinished = append(next.unfinished, repo)
		taken := map[digest.Digest]bool{}
		for top := range t.roots() {
			for _, d := range top.platforms {
				absent = append(absent, r.absentLayers(image{repo, d}, top, useOf)...)
				switch i := (image{repo, d}); {
				case taken[d] || !r.needsWork(i):
					continue
				case slices.Contains(r.urgent, i):
					awaited = append(awaited, i)
				case useOf(repo, top).MayBeInUse(r.Now()):
					used = append(used, i)
				default:
					others = append(others, i)
				}
				taken[d] = true
			}
		}
		return nil
	})
	if err == nil {
		r.absent.set(absent)
		r.surveyed, r.recent.index = next, next.cursor.index
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaited = slices.DeleteFunc(r.awaited, func(i image) bool {
		return slices.Contains(r.urgent, i) && !slices.Contains(awaited, i)
	})
	return slices.Concat(awaited, used, others), err
}

// A useLookup returns the use of an image.
type useLookup func(meta.RepoName, rootImage) api.ScanUse

// uses returns a lookup that ignores errors, because they only delay work.
func (r *scanRound) uses(ctx context.Context) useLookup {
	known := sync.OnceValues(func() (*imageUsage, error) { return r.readUsage(ctx, true) })
	return func(repo meta.RepoName, top rootImage) api.ScanUse {
		u, _ := known()
		use, _ := u.of(repo, top)
		return use
	}
}

// needsWork reports whether an image has no result, or whether a layer that was absent may have arrived.
func (r *scanRound) needsWork(i image) bool {
	entry, _ := r.resultSet.lookUp(i)
	if entry == nil || entry.Variant == 0 {
		return entry == nil
	}
	c, err := r.imageLayersOf(i)
	return err != nil || c.variant != entry.Variant ||
		slices.ContainsFunc(c.unread, func(b meta.Blob) bool { return r.failures.due(task{layer: b.Digest}) })
}
