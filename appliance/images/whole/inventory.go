package whole

import (
	"context"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// An Inventory finds the images of one repository to which a load could add nothing. It is stricter than
// [Checker.Lacks]: attestations and foreign layers must be here too, and no blob may be only cached.
//
// It looks at each manifest and blob once, so it must not outlive a request. Only one goroutine may use it.
type Inventory struct {
	checker          Checker
	repo             meta.RepoName
	manifests, blobs map[digest.Digest]bool // the results so far
	stored           []digest.Digest
}

// Inventory returns a new inventory of a repository. It uses only Meta, Stat and Admission.
func (c Checker) Inventory(repo meta.RepoName) *Inventory {
	return &Inventory{checker: c, repo: repo, manifests: map[digest.Digest]bool{}, blobs: map[digest.Digest]bool{}}
}

// Has reports whether an image is known to be complete and admitted. It also returns false after an error, and if ctx
// has ended. So false is no verdict: the caller must then examine the image in another way.
func (v *Inventory) Has(ctx context.Context, d digest.Digest) bool { return v.hasManifest(ctx, d, 0) }

// Stored returns the complete manifests that Has has found. They include the platforms of indexes.
func (v *Inventory) Stored() []digest.Digest { return v.stored }

func (v *Inventory) hasManifest(ctx context.Context, d digest.Digest, depth int) bool {
	if has, known := v.manifests[d]; known {
		return has
	}
	if depth > graph.DepthMax || ctx.Err() != nil {
		return false
	}
	m, err := v.checker.Meta.Manifest(v.repo, d)
	has := err == nil && v.admitted(d) && v.hasParts(ctx, m.Payload, depth)
	v.manifests[d] = has
	if has {
		v.stored = append(v.stored, d)
	}
	return has
}

func (v *Inventory) admitted(d digest.Digest) bool {
	gate := v.checker.Admission
	if gate == nil || !gate.MayDeny(v.repo) {
		return true
	}
	verdict, err := gate.Manifest(v.repo, d)
	return err == nil && verdict.Admitted()
}

func (v *Inventory) hasParts(ctx context.Context, payload []byte, depth int) bool {
	parts := graph.PartsOf(manifest.Stored(payload), func(ocispec.Descriptor) bool { return true })
	has := true
	for _, entry := range parts.Entries { // all of them, so that Stored has the platforms of a sparse index
		has = v.hasManifest(ctx, entry.Digest, depth+1) && has
	}
	for _, b := range slices.Concat(parts.Blobs, parts.Optional) {
		has = has && v.hasBlob(ctx, b.Digest)
	}
	return has
}

func (v *Inventory) hasBlob(ctx context.Context, d digest.Digest) bool {
	if has, known := v.blobs[d]; known {
		return has
	}
	b, err := v.checker.Meta.Blob(v.repo, d)
	if err != nil || b.Remote || b.Fetched {
		return false
	}
	why, err := v.checker.damage(ctx, b)
	v.blobs[d] = why == "" && err == nil
	return v.blobs[d]
}
