package exchange

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

const (
	// imagesMax is how many earlier images are considered, among the manifestsMax newest manifests of a repository.
	imagesMax    = 32
	manifestsMax = 500
	// oldMin is the size of the smallest old layer that may help.
	oldMin = 64 << 10
	// configMax is how long the configuration of the new image may take to come.
	configMax = time.Minute
)

// hashes matches the digests in a command, as in "COPY file:4b1f… in /app". They change with each build.
var hashes = lazy.Regexp(`[0-9a-f]{32,}`)

// An image is a manifest with layers.
type image struct {
	manifest.Manifest

	version  *version // nil if no tag has one
	platform string   // "" if it is unknown
	commands []string // that made the layers; nil if they are unknown
}

// index returns the place of a layer in the image, or -1.
func (i *image) index(d digest.Digest) int {
	return slices.IndexFunc(i.Layers, func(l ocispec.Descriptor) bool { return l.Digest == d })
}

// baseCandidates returns the layers of the repository from which a delta of the wanted layer is probably small, the
// best first: by version, then by size, then the newest.
func (r *Receiver) baseCandidates(ctx context.Context, w Wanted) (olds []meta.Blob) {
	all := r.cfg.images(w.Repo)
	next, earlier := r.split(w, all)
	if next == nil || len(earlier) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, configMax)
	defer cancel()
	r.describe(ctx, w.Repo, next)
	at, seen := next.index(w.Layer.Digest), 0
	for _, i := range earlier {
		if _, held := r.cfg.held(w.Repo, i.Config.Digest); held { // an old configuration is not worth a download
			r.describe(ctx, w.Repo, i)
		}
		if i.platform != next.platform && i.platform != "" && next.platform != "" {
			continue
		}
		for _, l := range i.counterparts(next, at) {
			old, held := r.cfg.held(w.Repo, l.Digest)
			known := slices.ContainsFunc(olds, func(b meta.Blob) bool { return b.Digest == l.Digest })
			if held && !known && old.Size >= oldMin && w.Near(ctx, old.Digest) {
				olds = append(olds, old)
			}
		}
		if seen++; seen == imagesMax {
			break
		}
	}
	slices.SortStableFunc(olds, func(a, b meta.Blob) int {
		return sizeGap(a.Size, w.Layer.Size) - sizeGap(b.Size, w.Layer.Size)
	})
	sortByVersion(olds, w.Layer.Digest, all)
	return olds[:min(len(olds), oldsMax)]
}

// images returns the newest images of a repository, the newest first. The tags of an index count for its entries.
func (c *Config) images(repo meta.RepoName) (images []*image) {
	all, _ := c.Meta.HeldManifests(repo, false) // an error costs only the delta
	slices.SortStableFunc(all, func(a, b meta.HeldManifest) int { return b.Put.Compare(a.Put) })
	inherited := map[digest.Digest][]meta.Tag{}
	for _, index := range all {
		for _, entry := range index.Children {
			inherited[entry] = append(inherited[entry], index.Tags...)
		}
	}
	all = slices.DeleteFunc(all, func(m meta.HeldManifest) bool { return len(m.Children) > 0 })
	for _, held := range all[:min(len(all), manifestsMax)] {
		stored, err := c.Meta.Manifest(repo, held.Digest)
		if err != nil {
			continue // it was just deleted
		}
		if m := manifest.Stored(stored.Payload); m.Config != nil {
			images = append(images, &image{
				Manifest: manifest.Manifest{Config: m.Config, Layers: m.Layers},
				version:  versionOf(slices.Concat(held.Tags, inherited[held.Digest])),
			})
		}
	}
	return images
}

// split returns the first image with the wanted layer, and the images without that layer that have a large layer here.
func (r *Receiver) split(w Wanted, all []*image) (next *image, earlier []*image) {
	here := func(l ocispec.Descriptor) bool {
		b, held := r.cfg.held(w.Repo, l.Digest)
		return held && b.Size >= oldMin
	}
	for _, i := range all {
		if i.index(w.Layer.Digest) >= 0 {
			next = cmp.Or(next, i)
		} else if slices.ContainsFunc(i.Layers, here) {
			earlier = append(earlier, i)
		}
	}
	return next, earlier
}

// describe sets the platform and the commands of an image, if its configuration has them.
func (r *Receiver) describe(ctx context.Context, repo meta.RepoName, i *image) {
	if !manifest.IsImageConfig(i.Config.MediaType) {
		return
	}
	var config ocispec.Image
	text, err := r.cfg.ReadBlob(ctx, repo, i.Config.Digest, manifest.ConfigBytesMax)
	if err != nil || manifest.Decode(text, &config) != nil {
		return
	}
	if config.Architecture != "" {
		i.platform = config.OS + "/" + config.Architecture
	}
	for _, h := range config.History {
		if !h.EmptyLayer {
			i.commands = append(i.commands, hashes().ReplaceAllString(h.CreatedBy, ""))
		}
	}
	if len(i.commands) != len(i.Layers) {
		i.commands = nil
	}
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
func uniqueIndex(list []string, s string) int {
	at := slices.Index(list, s)
	if at >= 0 && slices.Contains(list[at+1:], s) {
		return -1
	}
	return at
}
