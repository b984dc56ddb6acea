package exchange

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

const (
	// imagesMax is how many earlier images count as recent, among the manifestsMax newest manifests of a repository.
	imagesMax    = 32
	manifestsMax = 500
	// searchedMax is how many of the newest manifests are searched for similar images.
	searchedMax = 10_000
	// oldMin is the size of the smallest old layer that may help.
	oldMin = 64 << 10
	// configMax is how long the configuration of the new image may take to come.
	configMax = time.Minute
)

// An image is a manifest with layers.
type image struct {
	manifest.Manifest
	description

	version  *version // nil if no tag has one
	put      time.Time
	distance int64 // set by nearestInSize
}

// index returns the place of a layer in the image, or -1.
func (i *image) index(d digest.Digest) int {
	return slices.IndexFunc(i.Layers, func(l ocispec.Descriptor) bool { return l.Digest == d })
}

// baseCandidates returns the layers of the repository from which a delta of the wanted layer is probably small, the
// best first. They include the best layers of the newest images.
func (r *Receiver) baseCandidates(ctx context.Context, w LayerRequest) []meta.Blob {
	newest, older := r.cfg.images(w.Repo)
	next := firstWith(w.Layer.Digest, slices.Values(newest))
	if next == nil {
		next = firstWith(w.Layer.Digest, older)
	}
	if next == nil {
		return nil
	}

	similar := slices.Concat(r.nearestInSize(w, next, slices.Values(newest)), r.nearestInSize(w, next, older))
	if len(similar) == 0 {
		return nil
	}
	slices.SortStableFunc(similar, func(a, b *image) int { return cmp.Compare(a.distance, b.distance) })

	ctx, cancel := context.WithTimeout(ctx, configMax)
	defer cancel()
	r.describe(ctx, w.Repo, next)

	recent := r.recentLayers(ctx, w, next, newest)
	olds := withSimilar(recent, r.candidates(ctx, w, next, similar))
	sortByVersion(olds, w.Layer.Digest, newest)
	return olds
}

// recentLayers returns the best old layers of the first imagesMax images: by version, then by size, then the newest.
func (r *Receiver) recentLayers(ctx context.Context, w LayerRequest, next *image, images []*image) (olds []meta.Blob) {
	usable := func(l ocispec.Descriptor) bool { return r.usable(w, l) }
	seen := 0
	for _, i := range images {
		if i.index(w.Layer.Digest) >= 0 || !slices.ContainsFunc(i.Layers, usable) {
			continue
		}
		if _, held := r.cfg.held(w.Repo, i.Config.Digest); held { // an old configuration is not worth a download
			r.describe(ctx, w.Repo, i)
		}
		if i.otherPlatform(next) {
			continue
		}
		olds = append(olds, r.oldLayers(ctx, w, next, i)...)
		if seen++; seen == imagesMax {
			break
		}
	}

	olds = distinct(olds)
	slices.SortStableFunc(olds, func(a, b meta.Blob) int {
		return sizeGap(a.Size, w.Layer.Size) - sizeGap(b.Size, w.Layer.Size)
	})
	sortByVersion(olds, w.Layer.Digest, images)
	return olds[:min(len(olds), oldsMax)]
}

// oldLayers returns the counterparts of the wanted layer in an earlier image, as far as this node can use them.
func (r *Receiver) oldLayers(ctx context.Context, w LayerRequest, next, earlier *image) (olds []meta.Blob) {
	if earlier.otherPlatform(next) {
		return nil
	}
	for _, l := range earlier.counterparts(next, next.index(w.Layer.Digest)) {
		if old, held := r.cfg.held(w.Repo, l.Digest); held && old.Size >= oldMin && w.Near(ctx, old.Digest) {
			olds = append(olds, old)
		}
	}
	return olds
}

// usable reports whether the repository holds a layer, and the layer is large enough to help.
func (r *Receiver) usable(w LayerRequest, l ocispec.Descriptor) bool {
	b, held := r.cfg.held(w.Repo, l.Digest)
	return held && b.Size >= oldMin
}

// images returns the images of a repository, the newest first. Those after manifestsMax manifests are read on demand.
// The tags of an index count for its entries.
func (c *Config) images(repo meta.RepoName) (newest []*image, older iter.Seq[*image]) {
	all, _ := c.Meta.StoredManifests(repo, false) // an error costs only the delta
	slices.SortStableFunc(all, func(a, b meta.StoredManifest) int { return b.Put.Compare(a.Put) })
	inherited := map[digest.Digest][]meta.Tag{}
	for _, index := range all {
		for _, entry := range index.Children {
			inherited[entry] = append(inherited[entry], index.Tags...)
		}
	}

	all = slices.DeleteFunc(all, func(m meta.StoredManifest) bool { return len(m.Children) > 0 })
	all = slices.Clone(all[:min(len(all), searchedMax)]) // frees the others
	for n := range all {
		all[n].Tags = slices.Concat(all[n].Tags, inherited[all[n].Digest])
	}

	cut := min(len(all), manifestsMax)
	return slices.Collect(c.readImages(repo, all[:cut])), c.readImages(repo, all[cut:])
}

// readImages yields those manifests that are images.
func (c *Config) readImages(repo meta.RepoName, manifests []meta.StoredManifest) iter.Seq[*image] {
	return func(yield func(*image) bool) {
		for _, held := range manifests {
			stored, err := c.Meta.Manifest(repo, held.Digest)
			if err != nil {
				continue // it was just deleted
			}
			m := manifest.Stored(stored.Payload)
			parts := manifest.Manifest{Config: m.Config, Layers: m.Layers}
			if m.Config != nil && !yield(&image{Manifest: parts, version: versionOf(held.Tags), put: held.Put}) {
				return
			}
		}
	}
}

// firstWith returns the first image with a layer, or nil.
func firstWith(layer digest.Digest, images iter.Seq[*image]) *image {
	for i := range images {
		if i.index(layer) >= 0 {
			return i
		}
	}
	return nil
}

// distinct returns the blobs without repetitions.
func distinct(blobs []meta.Blob) (once []meta.Blob) {
	for _, b := range blobs {
		if !slices.ContainsFunc(once, func(o meta.Blob) bool { return o.Digest == b.Digest }) {
			once = append(once, b)
		}
	}
	return once
}

// otherPlatform reports whether both images are known to have different platforms.
func (i *image) otherPlatform(other *image) bool {
	return i.platform != other.platform && i.platform != 0 && other.platform != 0
}

// counterparts returns the layers that may correspond to the layer of next at a place. That is the layer of the same
// command. If the command is missing or not unique, they are the layers at the same place from the top and from the
// bottom. Any other replaced layer follows if its size fits better.
func (i *image) counterparts(next *image, at int) (all []ocispec.Descriptor) {
	places := []int{at + len(i.Layers) - len(next.Layers), at}
	if next.commands != nil {
		command := next.commands[at]
		if same := uniqueIndex(i.commands, command); same >= 0 && uniqueIndex(next.commands, command) >= 0 {
			places = []int{same}
		}
	}
	size := next.Layers[at].Size
	best := sizeGap(size, 0)
	add := func(l ocispec.Descriptor) {
		if next.index(l.Digest) < 0 {
			all = append(all, l)
			best = min(best, sizeGap(size, l.Size))
		}
	}
	for _, n := range places {
		if n >= 0 && n < len(i.Layers) {
			add(i.Layers[n])
		}
	}
	for _, l := range i.Layers {
		if sizeGap(size, l.Size) < best {
			add(l)
		}
	}
	return all
}

// uniqueIndex returns the index of s if list has it exactly once, and else -1.
func uniqueIndex(list []uint64, s uint64) int {
	at := slices.Index(list, s)
	if at >= 0 && slices.Contains(list[at+1:], s) {
		return -1
	}
	return at
}
