package cache

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// The lookup of a tag can succeed although its image cannot come: the lookup is still fresh, the host of the blobs is
// down, or the quota is spent. So a node remembers the parts that clients have missed, and probes whether they still
// fail.

const (
	// missFor is how long a miss counts. It covers the longest pause between two attempts of a kubelet. Without an end,
	// one platform that is broken for good would keep all others at the earlier image.
	missFor = 10 * time.Minute
	// cutFor is how long a blob that has broken off counts as failing, because a probe of one byte may not show that.
	cutFor = 30 * time.Second
	// probeWait is how long a client waits for probes. containerd gives up after 30 seconds without a response.
	probeWait = 10 * time.Second
	// probeGoodFor is how long a successful probe counts, unless a client misses another part.
	probeGoodFor = time.Minute
	// overdueProbeFor is how long an unanswered probe shortens the wait of other clients.
	overdueProbeFor = time.Minute
)

var (
	errCutShort   = errors.New("the download of a layer has broken off")
	errUnanswered = errors.New("a part of the image has failed, and the upstream does not respond")
)

// misses has the requests of clients that upstreams have failed. The parts are manifests and blobs.
type misses struct {
	repos  lru.Cache[meta.RepoName, time.Time] // the last miss of any part or tag
	parts  lru.Cache[repoBlob, time.Time]
	cuts   lru.Cache[repoBlob, time.Time]
	probes lru.Cache[repoBlob, probeResult]
}

type probeResult struct {
	at  time.Time
	err error
}

func newMisses() misses {
	return misses{
		repos: lru.New[meta.RepoName, time.Time](absentMax), parts: lru.New[repoBlob, time.Time](absentMax),
		cuts: lru.New[repoBlob, time.Time](absentMax), probes: lru.New[repoBlob, probeResult](absentMax),
	}
}

// happenedWithin reports whether a key has a time that is less than period ago.
func happenedWithin[K comparable](times lru.Cache[K, time.Time], key K, period time.Duration) bool {
	at, known := times.Peek(key)
	return known && time.Since(at) < period
}

// NoteDelivery implements [registry.Origins].
func (c *Cache) NoteDelivery(repo meta.RepoName, d digest.Digest, result registry.Delivery) {
	if _, is := c.cached(repo); !is {
		return
	}

	part := repoBlob{repo, d}
	if result == registry.Delivered {
		c.noteDelivered(part)
		return
	}
	if d != "" && !c.hasPart(repo, d) { // a wrong or outdated digest is no sign of an outage
		return
	}

	c.misses.repos.Add(repo, time.Now())
	c.misses.parts.Add(part, time.Now())
	if result == registry.CutShort {
		c.misses.cuts.Add(part, time.Now())
	}
}

// mayFail reports whether there is any sign that an upstream does not deliver. Each pull by tag calls it.
func (c *Cache) mayFail(upstream resource.Upstream, repo meta.RepoName) bool {
	if outages := c.clusterOutages.Load(); outages != nil {
		if _, failing := (*outages)[upstream.Name]; failing {
			return true
		}
	}
	if upstream.Offline || happenedWithin(c.misses.repos, repo, missFor) {
		return true
	}
	return upstream.Link != nil && c.Links.refuses(upstream.Registry) != nil
}

// failingPart returns why the upstream cannot deliver the present image of a tag, or nil. It probes the parts that
// clients have missed. If there are none, it probes one absent part, because a client may have failed at another node.
func (c *Cache) failingPart(ctx context.Context, of cachedRepo, h keep.TagHistory) error {
	repo := of.At.Via
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()

	absent, ofSignatures := c.absentParts(repo, h)
	missed := slices.DeleteFunc(slices.Concat(absent, ofSignatures), func(d digest.Digest) bool {
		return !happenedWithin(c.misses.parts, repoBlob{repo, d}, missFor)
	})
	for _, d := range missed {
		if happenedWithin(c.misses.cuts, repoBlob{repo, d}, cutFor) {
			return errCutShort
		}
		if err := c.probe(ctx, of, d); err != nil {
			return err
		}
	}
	if len(missed) > 0 || len(absent) == 0 {
		return nil
	}

	err := c.probe(ctx, of, absent[0])
	if errors.Is(err, errUnanswered) && happenedWithin(c.misses.repos, repo, missFor) {
		return err // the tag may have moved since that miss
	}
	if !c.lookupShowsOutage(of, err) {
		return nil
	}
	return err
}

// absentParts returns what the present image and its signatures lack. Only the platforms count for which the earlier
// image would help. Those with a stored manifest come first, because a client has asked for them.
func (c *Cache) absentParts(repo meta.RepoName, h keep.TagHistory) (ofImage, ofSignatures []digest.Digest) {
	var manifests []digest.Digest
	signed, pulled := []digest.Digest{h.Present.Digest}, h.LastPulled.Pulled()
	for _, p := range h.Present.Platforms {
		if !slices.ContainsFunc(pulled, p.MayReplace) {
			continue
		}

		signed = append(signed, p.Digest)
		if slices.Contains(p.Absent, p.Digest) {
			manifests = append(manifests, p.Digest)
		} else {
			ofImage = append(ofImage, p.Absent...)
		}
	}

	for _, d := range slices.Compact(signed) {
		if signature, err := c.Meta.ResolveTag(repo, meta.Tag(trust.Tag(d))); err == nil {
			ofSignatures = append(ofSignatures, c.absentLayers(repo, signature.Digest)...)
		}
	}
	return append(ofImage, manifests...), ofSignatures
}

// probe returns why the upstream does not deliver a part, or nil. Concurrent calls share one request, which outlasts
// ctx. If it takes too long, the last failure counts, or else errUnanswered. Then the next clients wait only for
// staleAfter.
func (c *Cache) probe(ctx context.Context, of cachedRepo, d digest.Digest) error {
	part := repoBlob{of.At.Via, d}
	last, _ := c.misses.probes.Get(part)
	if c.isCurrent(of, last) {
		return last.err
	}

	key := "probe " + string(part.repo) + "@" + d.String()
	overdue := happenedWithin(c.lookups.overdue, key, overdueProbeFor)
	now, err := lookOnce(ctx, c.lookups, key, overdue, func(ctx context.Context) probeResult {
		names := c.mirrors.all(ctx).Of(of.At.Name, false)
		err := c.askWithRetries(ctx, of.At, names, false, func(r remote.Repository) error {
			return c.requestPart(ctx, r, part)
		})
		if deniedAtUpstream(err) { // the client must see the denial
			err = nil
		}
		if err == nil {
			c.misses.parts.Remove(part)
			c.lookups.overdue.Remove(key)
		}

		result := probeResult{time.Now(), err}
		c.misses.probes.Add(part, result)
		return result
	})
	if err == nil {
		return now.err
	}

	if !errors.Is(err, context.Canceled) {
		c.lookups.overdue.Add(key, time.Now())
	}
	if last.err != nil {
		return last.err
	}
	return errUnanswered
}

// isCurrent reports whether a probe need not be repeated yet.
func (c *Cache) isCurrent(of cachedRepo, p probeResult) bool {
	if p.err != nil {
		return time.Since(p.at) < absentFor
	}

	lastMiss, _ := c.misses.repos.Peek(of.At.Via)
	return p.at.After(lastMiss) && time.Since(p.at) < probeGoodFor
}

// requestPart gets a manifest, or the last byte of a blob. A HEAD would show neither a spent quota nor the failure of
// the host of the blobs.
func (c *Cache) requestPart(ctx context.Context, r remote.Repository, part repoBlob) error {
	b, err := c.Meta.Blob(part.repo, part.digest)
	if meta.Absent(err) {
		_, _, err = c.Client.Manifest(ctx, r, part.digest)
		return err
	}
	if err != nil {
		return err
	}
	if b.Size == 0 { // it has no range
		_, err = c.Client.Has(ctx, r, b.Digest, 0)
		return err
	}

	body, err := c.Client.Range(ctx, r, remote.Range{Digest: b.Digest, Size: b.Size, Offset: b.Size - 1, Length: 1})
	if errors.Is(err, remote.ErrNoRange) {
		return nil
	}
	if err != nil {
		return err
	}
	defer body.Close()

	_, err = io.CopyN(io.Discard, body, 1)
	return blame(meta.Origin{Name: r.Name}, err)
}
