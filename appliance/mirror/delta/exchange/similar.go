package exchange

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"time"

	"skerry.dev/skerry/meta"
)

// describeMax is how long the search for similar images may read configurations. Afterwards only sizes count.
const describeMax = 5 * time.Second

// A candidate is an old layer with the evidence that it precedes the wanted layer.
type candidate struct {
	meta.Blob

	traits   int   // how many its image shares with the new image
	gap      int   // see sizeGap
	distance int64 // between the sizes
	put      time.Time
}

// byLikeness puts the same component first, and then a similar size.
func byLikeness(a, b candidate) int { return cmp.Or(b.traits-a.traits, a.gap-b.gap) }

func byDistance(a, b candidate) int { return cmp.Compare(a.distance, b.distance) }

// nearestInSize returns up to manifestsMax images, by how near the size of a replaced layer is to the wanted size.
func (r *Receiver) nearestInSize(w LayerRequest, next *image, images iter.Seq[*image]) (nearest []*image) {
	for i := range images {
		i.distance = math.MaxInt64
		for _, l := range i.Layers {
			if d := sizeDistance(l.Size, w.Layer.Size); d < i.distance && next.index(l.Digest) < 0 && r.usable(w, l) {
				i.distance = d
			}
		}
		if i.distance == math.MaxInt64 || i.index(w.Layer.Digest) >= 0 {
			continue
		}

		at, _ := slices.BinarySearchFunc(nearest, i.distance+1, func(o *image, d int64) int { // after its equals
			return cmp.Compare(o.distance, d)
		})
		nearest = slices.Insert(nearest, at, i)
		nearest = nearest[:min(len(nearest), manifestsMax)]
	}
	return nearest
}

// candidates returns the layers of the images that may precede the wanted layer, the newest first.
func (r *Receiver) candidates(ctx context.Context, w LayerRequest, next *image, images []*image) (all []candidate) {
	reading, cancel := context.WithTimeout(ctx, describeMax)
	defer cancel()

	for _, i := range images {
		if _, held := r.cfg.held(w.Repo, i.Config.Digest); held && reading.Err() == nil && w.Near(ctx, i.Config.Digest) {
			r.describe(reading, w.Repo, i)
		}
		for _, old := range r.oldLayers(ctx, w, next, i) {
			all = append(all, candidate{
				Blob: old, traits: i.sharedTraits(next), put: i.put,
				gap: sizeGap(old.Size, w.Layer.Size), distance: sizeDistance(old.Size, w.Layer.Size),
			})
		}
	}

	slices.SortStableFunc(all, func(a, b candidate) int { return b.put.Compare(a.put) })
	return all
}

// withSimilar returns the recent layers, and up to similarMax further candidates. Each is the best by another rule,
// because labels may be missing or inherited, and sizes may agree by chance. A candidate goes before the recent layers
// only if the evidence for it is better.
func withSimilar(recent []meta.Blob, all []candidate) []meta.Blob {
	first := candidate{traits: -1}
	for _, c := range all {
		if len(recent) > 0 && c.Digest == recent[0].Digest && byLikeness(c, first) < 0 {
			first = c
		}
	}

	var before, after []meta.Blob
	byBoth := func(a, b candidate) int { return cmp.Or(byLikeness(a, b), byDistance(a, b)) }
	for _, rule := range [similarMax]func(a, b candidate) int{byLikeness, byBoth, byDistance} {
		if len(all) == 0 {
			break
		}
		best := slices.MinFunc(all, rule)
		all = slices.DeleteFunc(all, func(c candidate) bool { return c.Digest == best.Digest })
		if byLikeness(best, first) < 0 {
			before = append(before, best.Blob)
		} else {
			after = append(after, best.Blob)
		}
	}
	return distinct(slices.Concat(before, recent, after))
}

func sizeDistance(a, b int64) int64 { return max(a-b, b-a) }
