package cache

import (
	"context"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/meta"
)

// A pull that reads no absent layer starts no prefetch. Its image can still be partial, if its top layer is stored:
//
//   - Only this image has that layer. Then it was pulled before, and a restart has ended its prefetch.
//   - Other images share the layer. Then only a read of the layer tells a pull from an inspection.

// sharedTopFor is how long after the request for an image a read of its shared top layer counts as its pull.
const sharedTopFor = time.Minute

// Requested implements [registry.Origins].
func (c *Cache) Requested(repo meta.RepoName, d digest.Digest) {
	if c.belowUpstream(repo) && !c.reviewed.Contains(repoManifest{repo, d}) {
		c.requested.add(repoManifest{repo, d})
	}
}

// reviewImagesOf reviews the images of a configuration again, because their first request may have been long ago.
func (c *Cache) reviewImagesOf(config readBlob) error {
	images, err := c.Meta.Containing(config.repo, config.Digest)
	for _, d := range images {
		c.requested.add(repoManifest{config.repo, d})
	}
	return err
}

// reviewImage handles a platform that may be partial. Only the node that fetches for the repository does so, because
// the layers would otherwise come twice. It does not refill a disk from which layers are evicted.
func (c *Cache) reviewImage(ctx context.Context, image repoManifest) {
	repo := image.repo
	c.reviewed.Add(image, struct{}{})
	if c.fetcher(repo) != c.Nodes.Self() || c.Evictor.Excess() != (peer.Excess{}) {
		return
	}

	r, err := c.pullsOf(repo).Revision(image.digest)
	if err != nil {
		c.Log.DebugContext(ctx, "prefetch not resumed", "repo", repo, "digest", image.digest, "err", err)
		return
	}

	for _, p := range r.Platforms {
		if p.Digest != image.digest { // the reader of an index does not want the evicted layers of all its platforms
			continue
		}
		if len(p.Absent) == 0 || p.Top == "" || !c.isStored(repo, p.Top) {
			continue
		}

		switch sharing, err := c.imagesWithLayer(repo, p.Top); {
		case err != nil:
			c.Log.DebugContext(ctx, "prefetch not resumed", "repo", repo, "digest", p.Digest, "err", err)
		case len(sharing) > 1:
			c.sharedTops.Add(repoBlob{repo, p.Top}, time.Now())
		case p.Pulled:
			for _, d := range p.Absent {
				c.prefetch(ctx, repoBlob{repo, d})
			}
		}
	}

	c.queueAttestations(ctx, repo, image.digest)
}

// noteSharedTop starts the prefetch if d is the top layer of a partial image that was just requested.
func (c *Cache) noteSharedTop(repo meta.RepoName, d digest.Digest) {
	if happenedWithin(c.sharedTops, repoBlob{repo, d}, sharedTopFor) {
		c.noteRead(repo, meta.Blob{Digest: d}) // without a size, only the latest image counts
	}
}
