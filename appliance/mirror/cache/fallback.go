package cache

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
)

// A cached tag moves as soon as its new manifest is here, so one HEAD can move it to an image without layers. While
// nobody has pulled that image, and the upstream cannot deliver it, clients get the last pulled image of the tag (I20,
// ADR 230). A machine that has got the new image from this cache never steps back, because it may have migrated its
// data.

const (
	// fallbacksMax is how many tags the status lists as served from their history.
	fallbacksMax = 1024
	// fallbackShownFor is how long the status lists such a tag after its last request.
	fallbackShownFor = 24 * time.Hour
)

type repoTag struct {
	repo meta.RepoName
	tag  meta.Tag
}

// fallbacks has what this node remembers about tags and their histories.
type fallbacks struct {
	served lru.Cache[repoTag, api.EarlierImage]
	// none has the generation of the metadata at which a tag had no fallback. With an offline upstream, each pull would
	// otherwise read the history.
	none lru.Cache[repoTag, uint64]
}

func newFallbacks() fallbacks {
	return fallbacks{lru.New[repoTag, api.EarlierImage](fallbacksMax), lru.New[repoTag, uint64](absentMax)}
}

// Earlier implements [registry.Origins]. Another Skerry gets no earlier image, because its own tag would move back.
func (c *Cache) Earlier(r *http.Request, repo meta.RepoName, tag meta.Tag, lookupErr error) digest.Digest {
	name, _, _ := strings.Cut(string(repo), "/")
	upstream, is := c.Objects.Effective().Upstreams.Get(name)
	if !is || auth.FromSkerry(r) {
		return ""
	}

	ctx, key := r.Context(), repoTag{repo, tag}
	if lookupErr != nil || c.mayFail(upstream, repo) {
		if image, cause := c.chooseEarlier(ctx, key, lookupErr); image != "" {
			c.noteFallback(ctx, key, image, cause)
			return image
		}
	}

	if c.fallbacks.served.Contains(key) && c.fallbacks.served.Remove(key) {
		c.Log.InfoContext(ctx, "cached tag no longer served from its history", "repo", repo, "tag", tag)
	}
	return ""
}

// chooseEarlier returns the image that stands in for the present one, with the upstream's failure, or "".
func (c *Cache) chooseEarlier(ctx context.Context, key repoTag, lookupErr error) (image digest.Digest, cause error) {
	h, has := c.fallbackOf(ctx, key)
	if !has || deniedAtUpstream(lookupErr) {
		return "", nil
	}

	of, is := c.cached(key.repo)
	if !is {
		return "", nil
	}

	outage := c.lookupShowsOutage(of, lookupErr)
	if outage && !c.needsProbe(key.repo, h.LastPulled, lookupErr) {
		return h.LastPulled.Digest, lookupErr
	}
	if !outage && !c.mayFail(of.Upstream, key.repo) {
		return "", nil
	}

	cause = c.failingPart(ctx, of, h)
	if cause == nil {
		return "", nil
	}

	h, has = c.fallbackOf(ctx, key) // a machine may have pulled the present image during the probe
	if !has {
		return "", nil
	}
	return h.LastPulled.Digest, cause
}

// needsProbe reports whether the present image may be the better choice after a failed lookup. A partial earlier image
// needs the upstream too, and an upstream that rejects lookups may still deliver blobs.
//
// A quota usually counts only manifests. So the present image also gets its chance then, until a client misses a part.
func (c *Cache) needsProbe(repo meta.RepoName, earlier keep.Revision, lookupErr error) bool {
	if remote.Throttled(lookupErr) && !happenedWithin(c.misses.repos, repo, missFor) {
		return true
	}
	if !remote.Rejected(lookupErr) && !remote.Throttled(lookupErr) {
		return false
	}
	return slices.ContainsFunc(earlier.Pulled(), func(p keep.Platform) bool { return len(p.Absent) > 0 })
}

// fallbackOf returns the history of a tag, and whether its last pulled image may stand in for the present one.
func (c *Cache) fallbackOf(ctx context.Context, key repoTag) (h keep.TagHistory, has bool) {
	generation := c.Meta.GenerationBesidePruning()
	if at, known := c.fallbacks.none.Peek(key); known && at == generation {
		return h, false
	}

	h, err := c.pullsOf(key.repo).History(key.tag)
	if err != nil {
		c.Log.WarnContext(ctx, "cannot read the history of a cached tag", "repo", key.repo, "tag", key.tag, "err", err)
	}
	if !h.HasFallback() {
		c.fallbacks.none.Add(key, generation)
		return h, false
	}

	if c.mayBeBlocked(key.repo, h.Present) || c.mayBeBlocked(key.repo, h.LastPulled) {
		return h, false
	}
	return h, slices.ContainsFunc(h.LastPulled.Pulled(), func(p keep.Platform) bool {
		verdict, err := c.admission.Manifest(key.repo, p.Digest) // the pull of each other platform meets the gate itself
		return err == nil && verdict.Admitted()
	})
}

// mayBeBlocked returns false if it is known that no part of an image is blocked, here or at the upstream.
func (c *Cache) mayBeBlocked(repo meta.RepoName, r keep.Revision) bool {
	blocked := func(d digest.Digest) bool {
		_, err := upstreamBlockKind.Stored(c.Meta.DB, string(repo), d.String())
		return !meta.Absent(err) || c.admission.CheckBlock(d) != nil
	}
	return blocked(r.Digest) || slices.ContainsFunc(r.Platforms, func(p keep.Platform) bool { return blocked(p.Digest) })
}

// deniedAtUpstream reports whether a rule, and no outage, keeps an image of an upstream away.
func deniedAtUpstream(err error) bool {
	said, is := errors.AsType[*remote.Error](err)
	if !is {
		return false
	}
	return said.Verdict != "" || remote.Blocked(err) || errors.Is(err, remote.ErrBlocked)
}

// lookupShowsOutage reports whether the failed lookup of a tag means that the upstream delivers no images.
func (c *Cache) lookupShowsOutage(of cachedRepo, err error) bool {
	switch {
	case errors.Is(err, errSlow): // slow is not failed (I19); otherwise a slow line would never bring a new image
		outage, failing := c.Client.Outage(of.Registry)
		return failing && !outage.Refused
	case remote.Missing(err), errors.Is(err, remote.ErrStale), errors.Is(err, remote.ErrMirrored):
		return false // requests by digest may work
	case errors.As(err, new(nextImageError)): // perhaps only that image is broken
		return remote.Throttled(err)
	}
	return errors.As(err, new(*remote.Error))
}

// noteFallback records for the status that a tag is served from its history, and logs the first time.
func (c *Cache) noteFallback(ctx context.Context, key repoTag, image digest.Digest, cause error) {
	if last, _ := c.fallbacks.served.Peek(key); last.Digest != image {
		c.Log.WarnContext(ctx, "cached tag served from its history",
			"repo", key.repo, "tag", key.tag, "digest", image, "err", cause)
	}
	c.fallbacks.served.Add(key, api.EarlierImage{Repository: key.repo, Tag: key.tag, Digest: image, Served: time.Now()})
}

// earlierImages returns the tags of an upstream whose last request at this node has got an earlier image.
func (c *Cache) earlierImages(upstream string) (all []api.EarlierImage) {
	for _, e := range c.fallbacks.served.Values() {
		if strings.HasPrefix(string(e.Repository), upstream+"/") && time.Since(e.Served) < fallbackShownFor {
			e.Served = e.Served.UTC().Truncate(time.Second)
			all = append(all, e)
		}
	}

	slices.SortFunc(all, func(a, b api.EarlierImage) int {
		return strings.Compare(tagKey(a.Repository, a.Tag), tagKey(b.Repository, b.Tag))
	})
	return all
}
