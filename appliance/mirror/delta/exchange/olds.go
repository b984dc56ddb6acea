package exchange

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

const (
	// imagesMax is how many earlier images are considered, among the manifestsMax newest manifests of a repository.
	imagesMax    = 8
	manifestsMax = 500
	// oldMin is the size of the smallest old layer that may help.
	oldMin = 64 << 10
	// configMax is how long the configuration of the new image may take to come.
	configMax = time.Minute
)

// hashes matches the digests in a command, as in "COPY file:4b1f… in /app". They change with each build.
var hashes = regexp.MustCompile(`[0-9a-f]{32,}`)

// An image is a manifest with layers.
type image struct {
	manifest.Manifest

	platform string   // "" if it is unknown
	commands []string // that made the layers; nil if they are unknown
}

// index returns the place of a layer in the image, or -1.
func (i *image) index(d digest.Digest) int {
	return slices.IndexFunc(i.Layers, func(l ocispec.Descriptor) bool { return l.Digest == d })
}

// baseCandidates returns the layers of the repository from which a delta of the wanted layer is probably small, the
// newest first.
func (r *Receiver) baseCandidates(ctx context.Context, w Wanted) (olds []meta.Blob) {
	next, earlier := r.images(w.Repo, w.Layer.Digest)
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
		old, held := r.cfg.held(w.Repo, i.counterpart(next, at))
		if !held || old.Size < oldMin || !w.Near(ctx, old.Digest) {
			continue
		}
		if !slices.ContainsFunc(olds, func(b meta.Blob) bool { return b.Digest == old.Digest }) {
			olds = append(olds, old)
		}
		if seen++; seen == imagesMax || len(olds) == oldsMax {
			break
		}
	}
	return olds
}

// images returns the newest image with a layer, and the images without that layer that have a large layer here.
func (r *Receiver) images(repo meta.RepoName, layer digest.Digest) (next *image, earlier []*image) {
	all, _ := r.cfg.Meta.HeldManifests(repo, false) // after an error, the whole layer comes
	slices.SortStableFunc(all, func(a, b meta.HeldManifest) int { return b.Put.Compare(a.Put) })
	here := func(l ocispec.Descriptor) bool {
		b, held := r.cfg.held(repo, l.Digest)
		return held && b.Size >= oldMin
	}
	all = slices.DeleteFunc(all, func(m meta.HeldManifest) bool { return len(m.Children) > 0 })
	for _, held := range all[:min(len(all), manifestsMax)] {
		m, err := r.cfg.Meta.Manifest(repo, held.Digest)
		if err != nil {
			continue // it was just deleted
		}
		switch i := (&image{Manifest: manifest.Stored(m.Payload)}); {
		case i.Config == nil:
		case i.index(layer) < 0:
			if slices.ContainsFunc(i.Layers, here) {
				earlier = append(earlier, &image{Manifest: manifest.Manifest{Config: i.Config, Layers: i.Layers}})
			}
		case next == nil:
			next = i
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
			i.commands = append(i.commands, hashes.ReplaceAllString(h.CreatedBy, ""))
		}
	}
	if len(i.commands) != len(i.Layers) {
		i.commands = nil
	}
}

// counterpart returns the layer that corresponds to the layer of next at a place, or "". That is the layer of the same
// command. If the command is missing or not unique, it is the layer at the same place.
func (i *image) counterpart(next *image, at int) digest.Digest {
	if i.platform != next.platform && i.platform != "" && next.platform != "" {
		return ""
	}
	if next.commands != nil {
		command := next.commands[at]
		if same := uniqueIndex(i.commands, command); same >= 0 && uniqueIndex(next.commands, command) >= 0 {
			at = same
		}
	}
	if at >= len(i.Layers) {
		return ""
	}
	return i.Layers[at].Digest
}

// uniqueIndex returns the index of s if list has it exactly once, and else -1.
func uniqueIndex(list []string, s string) int {
	at := slices.Index(list, s)
	if at >= 0 && slices.Contains(list[at+1:], s) {
		return -1
	}
	return at
}
