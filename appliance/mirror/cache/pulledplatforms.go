package cache

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// Stored blobs show that an image was pulled. A full disk takes that proof away: it evicts blobs, or passes them
// through. Then a record takes their place. Otherwise machines would get an older image in the next outage (I20).

// storedWithin is the usual time in which a blob is recorded as stored, after its client has got it.
const storedWithin = 2 * time.Second

// pullsOf returns the reader for the pulled images of a repository.
func (c *Cache) pullsOf(repo meta.RepoName) keep.CachedRepo {
	delivered := func(d digest.Digest) bool { return c.delivered.Contains(repoBlob{repo, d}) }
	return keep.CachedRepo{DB: c.Meta.DB, Name: repo, Delivered: delivered}
}

// noteDelivered remembers that a client has got a blob from the upstream, unless the blob is stored.
func (c *Cache) noteDelivered(b repoBlob) {
	if !c.isStored(b.repo, b.digest) {
		c.delivered.Add(b, struct{}{})
		c.unstored.add(repoManifest(b))
	}
}

// recordUnstored records the pulls that a delivered blob proves, if the blob is not stored soon.
func (c *Cache) recordUnstored(ctx context.Context, blob repoManifest) {
	if !wait.For(ctx, storedWithin) {
		return
	}
	if c.isStored(blob.repo, blob.digest) {
		c.delivered.Remove(repoBlob(blob))
		return
	}
	c.recordPulls(ctx, blob.repo, []digest.Digest{blob.digest})
}

// recordEvictedPulls records the pulls whose proof an eviction is about to remove.
func (c *Cache) recordEvictedPulls(ctx context.Context, all []meta.Evictable) {
	byRepo := map[meta.RepoName][]digest.Digest{}
	for _, b := range all {
		for _, from := range b.From {
			byRepo[from.Via] = append(byRepo[from.Via], b.Digest)
		}
	}

	for repo, blobs := range byRepo {
		c.recordPulls(ctx, repo, blobs)
	}
}

// recordPulls records the last pulled platforms of the tags of repo, if one of these blobs is their proof. A failure is
// only logged, because a full disk needs its eviction (I9).
func (c *Cache) recordPulls(ctx context.Context, repo meta.RepoName, blobs []digest.Digest) {
	tags, _, err := c.Meta.Tags(repo, "", math.MaxInt)
	if err != nil {
		c.Log.WarnContext(ctx, "cannot record pulled images", "repo", repo, "err", err)
	}

	for _, tag := range tags {
		h, err := c.pullsOf(repo).History(tag)
		if err != nil {
			c.Log.WarnContext(ctx, "cannot record pulled images", "repo", repo, "tag", tag, "err", err)
		}

		for _, p := range h.LastPulled.Pulled() {
			if slices.ContainsFunc(p.Proof, func(d digest.Digest) bool { return slices.Contains(blobs, d) }) {
				c.setRecord(ctx, keep.PulledKind, repo, p.Digest.String(), true)
			}
		}
	}
}
