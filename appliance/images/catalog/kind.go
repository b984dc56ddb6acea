package catalog

import (
	"context"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

// kindOf returns the [api.ArtifactKind] of a manifest. It reads a Sigstore bundle that claims to be a signature,
// because cosign 3.0 annotates attestations in the same way.
func (c *Catalog) kindOf(ctx context.Context, repo meta.RepoName, d ocispec.Descriptor) string {
	kind := api.ArtifactKind("", d.ArtifactType, d.Annotations)
	if kind != api.KindSignature || !trust.IsBundle(d.ArtifactType) {
		return kind
	}
	if kind, known := c.kinds.Get(d.Digest); known {
		return kind
	}
	m, err := c.Meta.Manifest(repo, d.Digest)
	layers := manifest.Stored(m.Payload).Layers
	if err != nil || len(layers) == 0 || ctx.Err() != nil {
		return api.KindBundle
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	attests, err := trust.BundleAttests(layers[0], func(b ocispec.Descriptor) ([]byte, error) {
		return c.Blob(ctx, repo, b.Digest, int(b.Size))
	})
	if err != nil {
		return api.KindBundle
	}
	if attests {
		kind = api.KindAttestation
	}
	c.kinds.Add(d.Digest, kind)
	return kind
}
