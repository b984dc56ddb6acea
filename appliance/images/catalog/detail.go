package catalog

import (
	"context"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// sourcesMax is how many repositories with a layer are looked at.
const sourcesMax = 200

// A Detail is what [Catalog.Image] leaves out about the image for one platform.
type Detail struct {
	Manifest []byte // as it was pushed
	Config   []byte // nil for artifacts, and if it cannot be read now
	// Commands have made the layers, in their order. It is nil if the configuration does not say that for each layer.
	Commands []string
	// Others counts, for each layer, the other repositories that have it and that the viewer may pull from.
	Others []int
}

// Detail describes the image for one platform, by the digest of its manifest.
func (c *Catalog) Detail(
	ctx context.Context, v api.Viewer, repo meta.RepoName, d digest.Digest,
) (detail Detail, err error) {
	if err := checkVisible(ctx, v, repo); err != nil {
		return detail, err
	}
	m, err := c.Meta.Manifest(repo, d)
	if err != nil {
		return detail, err
	}
	detail.Manifest = m.Payload
	in := manifest.Stored(m.Payload)
	for _, l := range append(in.Layers, in.Blobs...) {
		n, err := c.others(ctx, v, repo, l.Digest)
		if err != nil {
			return detail, err
		}
		detail.Others = append(detail.Others, n)
	}
	if in.Config == nil || !manifest.IsImageConfig(in.Config.MediaType) {
		return detail, nil
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	image, text, err := c.readConfig(ctx, repo, in.Config.Digest)
	detail.Config = text
	if err != nil {
		c.Log.WarnContext(ctx, "cannot read image configuration", "digest", in.Config.Digest, "err", err)
		return detail, nil // the rest is still useful
	}
	detail.Commands = commands(image, len(detail.Others))
	return detail, nil
}

// others counts the other repositories that have a layer and that the viewer may pull from.
func (c *Catalog) others(ctx context.Context, v api.Viewer, repo meta.RepoName, d digest.Digest) (n int, err error) {
	sources, err := c.Meta.BlobSources(d, sourcesMax)
	if err != nil {
		return 0, err
	}
	for _, other := range sources {
		may, err := mayPull(ctx, v, other)
		if err != nil {
			return 0, err
		}
		if may && other != repo {
			n++
		}
	}
	return n, nil
}

// commands returns the commands that have made the layers, or nil if their number is another.
func commands(image ocispec.Image, layers int) (all []string) {
	for _, h := range image.History {
		if !h.EmptyLayer {
			all = append(all, h.CreatedBy)
		}
	}
	if len(all) != layers {
		return nil
	}
	return all
}
