package bundle

import (
	"context"
	"slices"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
)

// countPulls pulls the manifests again whose blobs a bundle with a base carries. The first requests have only compared,
// so without this, a Skerry would count no pull. Other registries count each request, and get no second one.
func (c Creator) countPulls(ctx context.Context, repositories []*repoContent) {
	var pulls errgroup.Group
	pulls.SetLimit(remote.RequestsMax)
	for _, r := range repositories {
		for _, m := range r.Manifests {
			at := c.From.repository(r.From, r.Name)
			if place, moved := r.mirrored[m.Digest]; moved {
				at.Name, at.Insecure = place.Name, place.Insecure
			}
			if !c.From.Client.IsSkerry(at.Name) || !c.carries(r, m.Digest) {
				continue
			}

			pulls.Go(func() error {
				_, _, _ = c.From.Client.Manifest(ctx, at, m.Digest) // the bundle has the manifest already
				return nil
			})
		}
	}
	_ = pulls.Wait()
}

// carries reports whether the base lacks a blob of a manifest, or of a manifest below it.
func (c Creator) carries(r *repoContent, image digest.Digest) bool {
	lacks := func(d digest.Digest) bool {
		_, has := slices.BinarySearch(c.Have.Blobs, d)
		return !has
	}

	seen := map[digest.Digest]bool{}
	for rest := []digest.Digest{image}; len(rest) > 0; rest = rest[1:] {
		payload, collected := r.payloads[rest[0]]
		if !collected || seen[rest[0]] {
			continue
		}
		seen[rest[0]] = true

		refs := manifest.Stored(payload).References()
		if slices.ContainsFunc(refs.Blobs, lacks) {
			return true
		}
		rest = append(rest, refs.Manifests...)
	}
	return false
}
