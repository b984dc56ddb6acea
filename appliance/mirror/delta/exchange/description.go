package exchange

import (
	"context"
	"hash/fnv"
	"slices"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// describedMax is how many descriptions a receiver remembers.
const describedMax = 4 * manifestsMax

// hashes matches the digests in a command, as in "COPY file:4b1f… in /app". They change with each build.
var hashes = lazy.Regexp(`[0-9a-f]{32,}`)

// A description is an extract from the configuration of an image. It has the hashes of texts, which may be long.
type description struct {
	platform uint64    // 0 if it is unknown
	commands []uint64  // that made the layers; nil if they are unknown
	traits   [3]uint64 // that tell the components of a repository apart; 0 for a missing one
}

// describe sets the description of an image, if its configuration can be read.
func (r *Receiver) describe(ctx context.Context, repo meta.RepoName, i *image) {
	if !manifest.IsImageConfig(i.Config.MediaType) {
		return
	}

	key := string(repo) + "@" + i.Config.Digest.String()
	d, known := r.described.Get(key)
	if !known {
		text, err := r.cfg.ReadBlob(ctx, repo, i.Config.Digest, manifest.ConfigBytesMax)
		if err != nil {
			return
		}
		d = descriptionOf(text)
		r.described.Add(key, d)
	}

	i.description = d
	if len(i.commands) != len(i.Layers) {
		i.commands = nil
	}
}

// descriptionOf returns the description in a configuration. That of an invalid configuration is empty.
func descriptionOf(text []byte) (d description) {
	var config ocispec.Image
	if manifest.Decode(text, &config) != nil {
		return d
	}

	if config.Architecture != "" {
		d.platform = hashOf(config.OS + "/" + config.Architecture)
	}
	for _, h := range config.History {
		if !h.EmptyLayer {
			d.commands = append(d.commands, hashOf(hashes().ReplaceAllString(h.CreatedBy, "")))
		}
	}

	labels := config.Config.Labels
	program := strings.Join(slices.Concat(config.Config.Entrypoint, config.Config.Cmd), " ")
	d.traits = [...]uint64{hashOf(labels["name"]), hashOf(labels[ocispec.AnnotationTitle]), hashOf(program)}
	return d
}

// sharedTraits returns how many signs there are that both images are builds of one component.
func (i *image) sharedTraits(other *image) (n int) {
	for at, trait := range i.traits {
		if trait != 0 && trait == other.traits[at] {
			n++
		}
	}
	if i.version != nil && other.version != nil && i.version.variant != "" && i.version.variant == other.version.variant {
		n++
	}
	return n
}

// hashOf returns the hash of a text, or 0 if the text is empty.
func hashOf(text string) uint64 {
	if text == "" {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(text)) // never fails
	return h.Sum64()
}
