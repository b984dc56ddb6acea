package cache

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A failed lookup, a client's miss and a known outage prove nothing. They only cause a probe, whose result is not kept.

const (
	// missFor is how long a miss causes probes. It covers the longest pause between two attempts of a kubelet.
	missFor = 10 * time.Minute
	// probeWait is how long a client waits for a probe. It covers two connections that time out. With the lookup of
	// the tag, it is less than the 30 seconds that containerd waits.
	probeWait = 22 * time.Second
	// A probe alone cannot tell a silent host from a slow one within probeWait. So it fails after probeSilence only if a
	// download has hung for hungAfter, which is longer than containerd waits.
	probeSilence, hungAfter = 18 * time.Second, 40 * time.Second
	// promptBytes is the size up to which a blob should begin soon, even if the upstream must fetch it first.
	promptBytes = 1 << 20
)

var errBlobsHang = errors.New("the host of the blobs accepts connections, but sends nothing")

// happenedWithin reports whether a key has a time that is less than period ago.
func happenedWithin[K comparable](times lru.Cache[K, time.Time], key K, period time.Duration) bool {
	at, known := times.Peek(key)
	return known && time.Since(at) < period
}

// NoteDelivery implements [registry.Origins].
func (c *Cache) NoteDelivery(repo meta.RepoName, d digest.Digest, delivered bool) {
	switch _, is := c.cached(repo); {
	case !is:
	case delivered:
		c.noteDelivered(repoBlob{repo, d})
	default:
		c.misses.Add(repo, time.Now())
	}
}

// mayFail reports whether there is any sign that an upstream does not deliver. Each pull by tag calls it.
func (c *Cache) mayFail(upstream resource.Upstream, repo meta.RepoName) bool {
	if names := c.suspectUpstreams.Load(); names != nil && slices.Contains(*names, upstream.Name) {
		return true
	}
	if upstream.Offline || happenedWithin(c.misses, repo, missFor) {
		return true
	}
	return upstream.Link != nil && c.Links.refuses(upstream.Registry) != nil
}

// A probeResult is the result of the first requests of a pull, for one platform.
type probeResult struct {
	err     error
	crowded bool // see [remote.Crowded]
}

// probe returns the results for the platforms of the present image, or nil after probeWait. Concurrent calls share the
// requests, which outlast ctx.
func (c *Cache) probe(ctx context.Context, repo meta.RepoName, h keep.TagHistory) []probeResult {
	of, is := c.cached(repo)
	if !is {
		return nil
	}

	sources := c.mirrors.all(ctx).Of(of.At.Name, false)
	if err := c.Links.refuses(of.At.Name); err != nil && slices.Equal(sources, []string{of.At.Name}) {
		return []probeResult{{err: blame(of.At, err)}} // a probe has the same result, but costs more CPU
	}

	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()

	key := "probe " + string(repo) + "@" + h.Present.Digest.String() + " " + h.LastPulled.Digest.String()
	all, _ := lookOnce(ctx, c.lookups, key, false, func(ctx context.Context) []probeResult {
		used, unused := platformsToProbe(h)
		began := time.Now()
		all := c.probeEach(ctx, of, used)

		// Perhaps only these platforms are broken. One other shows that, because each costs a manifest of the quota.
		conclusive := slices.ContainsFunc(all, func(p probeResult) bool { return !remote.OfOneObject(p.err) })
		if !conclusive && len(unused) > 0 && time.Since(began) < probeWait/3 {
			all = append(all, c.probeEach(ctx, of, unused[:1])...)
		}

		if ctx.Err() != nil {
			return nil
		}
		return all
	})
	return all
}

// platformsToProbe returns the new platforms of the present image. Machines have pulled the used ones before.
func platformsToProbe(h keep.TagHistory) (used, unused []digest.Digest) {
	for _, p := range h.Present.Platforms {
		switch {
		case len(p.Absent) == 0:
		case p.Pulled && p.Top != "": // it is unchanged; an artifact, in contrast, may only share a layer
		case slices.ContainsFunc(h.LastPulled.Pulled(), p.MayReplace):
			used = append(used, p.Digest)
		default:
			unused = append(unused, p.Digest)
		}
	}
	return used, unused
}

// probeEach probes platforms concurrently, because their timeouts would otherwise add up.
func (c *Cache) probeEach(ctx context.Context, of cachedRepo, platforms []digest.Digest) []probeResult {
	all := make([]probeResult, len(platforms))
	var running sync.WaitGroup
	for n, d := range platforms {
		running.Go(func() {
			began := time.Now()
			err := c.probePlatform(ctx, of, d)
			all[n] = probeResult{err, remote.Crowded(err, began)}
		})
	}

	running.Wait()
	return all
}

// probePlatform begins a pull, with its repetitions. It keeps the manifest, which counts against quotas. It does not
// keep the configuration, which would prove a pull.
func (c *Cache) probePlatform(ctx context.Context, of cachedRepo, d digest.Digest) error {
	repo := of.At.Via
	if err := c.importManifest(ctx, repo, "", d); err != nil {
		return err
	}

	image, err := c.pullsOf(repo).Revision(d)
	if err != nil {
		return err
	}
	if len(image.Platforms) != 1 || len(image.Platforms[0].Absent) == 0 {
		return nil
	}

	p := image.Platforms[0]
	if p.Top != "" { // the first part is a configuration, which cannot take minutes to begin
		ctx = remote.ForDocument(ctx)
	}
	return c.probeBlob(ctx, of.At, repoBlob{repo, p.Absent[0]})
}

// probeBlob requests a blob from an origin or its mirrors. It gives a small one up if their downloads hang.
func (c *Cache) probeBlob(ctx context.Context, at meta.Origin, part repoBlob) error {
	b, err := c.Meta.Blob(part.repo, part.digest)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	hangs := func(source string) bool { return c.Client.Hangs(source, hungAfter) }
	go func() { // ends with ctx
		for b.Size <= promptBytes && wait.For(ctx, probeSilence) {
			if slices.ContainsFunc(c.mirrors.all(ctx).Of(at.Name, false), hangs) {
				cancel(errBlobsHang)
			}
		}
	}()

	err = c.Ask(ctx, at, func(r remote.Repository) error { return c.requestPart(ctx, r, part) })
	if err != nil && errors.Is(context.Cause(ctx), errBlobsHang) {
		return &remote.Error{From: at.Name, Err: errBlobsHang}
	}
	return err
}

// requestPart gets the last byte of a blob. A HEAD would not show the failure of the host of the blobs.
func (c *Cache) requestPart(ctx context.Context, r remote.Repository, part repoBlob) error {
	b, err := c.Meta.Blob(part.repo, part.digest)
	if err != nil {
		return err
	}
	if b.Size == 0 { // it has no range
		_, err = c.Client.Has(ctx, r, b.Digest, 0)
		return err
	}

	body, err := c.Client.Range(ctx, r, remote.Range{Digest: b.Digest, Size: b.Size, Offset: b.Size - 1, Length: 1})
	if rejectsRange(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer body.Close()

	_, err = io.CopyN(io.Discard, body, 1)
	return blame(meta.Origin{Name: r.Name}, err)
}

// rejectsRange reports whether a request may have failed only for its range, which a pull does not send.
func rejectsRange(err error) bool {
	statuses := []int{http.StatusBadRequest, http.StatusRequestedRangeNotSatisfiable, http.StatusNotImplemented}
	if said, is := errors.AsType[*remote.Error](err); is && slices.Contains(statuses, said.Status) {
		return true
	}
	return errors.Is(err, remote.ErrNoRange)
}
