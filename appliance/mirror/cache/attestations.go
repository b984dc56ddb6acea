package cache

import (
	"context"
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// From version 29.1, docker needs the attestation of its platform, which other clients never read. So it is prefetched
// with the layers, unless that costs a budget or a quota. Its absence affects neither the fallback nor the status.

// queueAttestations queues the attestations in the indexes that have a part. It leaves out the platforms whose layers
// are neither stored nor on their way. The part may be the index itself.
func (c *Cache) queueAttestations(ctx context.Context, repo meta.RepoName, part digest.Digest) {
	if !c.mayPrefetchAttestations(ctx, repo) {
		return
	}

	images, err := c.Meta.Containing(repo, part)
	if err != nil {
		c.Log.DebugContext(ctx, "attestations not prefetched", "repo", repo, "err", err)
	}

	for _, d := range append(images, part) {
		index, _ := c.Meta.Manifest(repo, d) // a layer has no entries
		for _, entry := range manifest.Stored(index.Payload).Manifests {
			if graph.IsAttestation(entry) && c.becomesWhole(repo, graph.Attested(entry)) {
				c.pending.addAs(repoBlob{repo, entry.Digest}, &pendingBlob{ofAttestation: true})
			}
		}
	}
}

// becomesWhole reports whether each layer of a platform is stored, or waits for its prefetch.
func (c *Cache) becomesWhole(repo meta.RepoName, platform digest.Digest) bool {
	if _, _, err := c.Meta.StatManifest(repo, platform); err != nil {
		return false
	}

	unwanted := func(d digest.Digest) bool { return !c.pending.all.Contains(repoBlob{repo, d}) }
	return !slices.ContainsFunc(c.absentLayers(repo, platform), unwanted)
}

// mayPrefetchAttestations reports whether repo is a cache without a budget and without a known quota.
func (c *Cache) mayPrefetchAttestations(ctx context.Context, repo meta.RepoName) bool {
	of, is := c.cached(repo)
	if !is {
		return false
	}

	hasBudget := func(l *resource.Link) bool { return l != nil && l.Monthly > 0 }
	for _, source := range c.mirrors.all(ctx).Of(of.At.Name, false) {
		if upstream, _ := c.Links.OfHost(hostOf(source)); hasBudget(upstream.Link) || c.Client.HasShownQuota(source) {
			return false
		}
	}
	return !hasBudget(c.Objects.ZoneLink(c.Zones.OwnZone()))
}

// prefetchAttestation makes one attempt for the manifest or a blob of an attestation.
func (c *Cache) prefetchAttestation(ctx context.Context, part repoBlob, p *pendingBlob) {
	if !c.mayPrefetchAttestations(ctx, part.repo) {
		c.pending.all.Remove(part)
		return
	}

	ctx = remote.Unreported(ctx)
	if _, err := c.Meta.Blob(part.repo, part.digest); err == nil {
		c.prefetch(ctx, part)
		return
	}

	stored, err := c.importAttestation(ctx, part.repo, part.digest)
	if remote.Temporary(err) || remote.Unreachable(err) || errors.Is(err, meta.ErrUnavailable) {
		p.noteFailure(err)
		return
	}

	c.pending.all.Remove(part)
	if err != nil {
		c.Log.DebugContext(ctx, "attestations not prefetched", "repo", part.repo, "err", err)
		return
	}

	for _, d := range manifest.Stored(stored.Payload).References().Blobs {
		c.pending.addAs(repoBlob{part.repo, d}, &pendingBlob{ofAttestation: true})
		c.prefetch(ctx, repoBlob{part.repo, d})
	}
}

var errQuota = errors.New("the upstream has a quota")

// importAttestation returns the manifest of an attestation. It first sends a HEAD, which shows a quota without spending
// it, because another node may have requested all manifests so far.
func (c *Cache) importAttestation(ctx context.Context, repo meta.RepoName, d digest.Digest) (meta.Manifest, error) {
	if stored, err := c.Meta.Manifest(repo, d); !meta.Absent(err) {
		return stored, err
	}

	ctx, cancel := context.WithTimeout(ctx, importMax)
	defer cancel()

	of, _ := c.cached(repo)
	err := c.askEach(ctx, of.At, c.mirrors.all(ctx).Of(of.At.Name, false), func(r remote.Repository) error {
		_, err := c.Client.ConfirmManifest(ctx, r, d)
		return err
	})
	if err != nil {
		return meta.Manifest{}, err
	}
	if !c.mayPrefetchAttestations(ctx, repo) {
		return meta.Manifest{}, errQuota
	}

	if err := c.ImportFrom(ctx, repo, "", d, of.At); err != nil {
		return meta.Manifest{}, err
	}
	return c.Meta.Manifest(repo, d)
}
