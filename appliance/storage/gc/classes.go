package gc

import (
	"context"

	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
)

// ClassifyBlobs returns which step frees how many bytes, by the rules that the jobs use. evicts reports whether
// eviction applies to a repository. ClassifyBlobs fails if the images in use are unknown (I15).
func (g *Collector) ClassifyBlobs(ctx context.Context, evicts func(meta.RepoName) bool) (meta.BlobClasses, error) {
	unevictable, err := g.Unevictable(ctx)
	if err != nil {
		return meta.BlobClasses{}, err
	}
	needed, err := g.Keep.Guard(keep.Query{Job: keep.Retention | keep.Report})(ctx)
	if err != nil {
		return meta.BlobClasses{}, err
	}
	held, err := g.Keep.Held(keep.Query{Job: keep.StrictestPruning})
	if err != nil {
		return meta.BlobClasses{}, err
	}
	c := meta.Classify{
		Needed: needed, Held: held, Pulled: g.pullClock(meta.Prune{}).Pinned, Evicts: evicts,
		Unevictable: unevictable,
	}
	return g.Meta.ClassifyBlobs(ctx, c)
}
