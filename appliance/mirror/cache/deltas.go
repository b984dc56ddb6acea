package cache

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/exchange"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/meta"
)

// thinMax is the speed up to which a link is worth deltas, in bytes per second. At this speed, making and applying the
// slowest deltas takes as long as the whole layer does.
const thinMax = 2_000_000

// unmeasuredPatience is the least wait for a delta on a link of unknown speed, which may be very slow.
const unmeasuredPatience = 30 * time.Second

// delta returns the download of a blob as a delta, or nil if the whole blob must come. See [replicate.Upstream].
func (c *Cache) delta(
	ctx context.Context, rb meta.RemoteBlob, urgency int, job *remote.Shared,
) (replicate.Delta, error) {
	from := c.deltaSource(ctx, rb.Origin)
	if from == "" {
		return nil, nil
	}
	// The plan may need the configuration.
	if err := c.Links.later(hostOf(c.firstSource(ctx, rb.Origin)), urgency); err != nil {
		return nil, err
	}
	return c.Deltas.Plan(ctx, exchange.LayerRequest{
		Repo: rb.Repo, Layer: rb.Blob, Sender: from, Near: c.near,
		Ask: func(ctx context.Context, q remote.DeltaRequest, urgency int) (a remote.DeltaAnswer, err error) {
			ctx = job.Counted(ctx) // with only one attempt, one 502 would cost the whole layer
			a.Body, err = c.fetch(ctx, rb.Origin, urgency, func(r remote.Repository) (_ io.ReadCloser, err error) {
				from = hostOf(r.Name)
				if a, err = c.Client.Delta(ctx, r, q, rb.Size); err == nil && a.Body != nil && a.Old == "" {
					err = checkSize(r, a.Body, a.Size, rb.Size)
				}
				return a.Body, err
			})
			return a, err
		},
		Patience: func() time.Duration { return c.Links.patience(from, rb.Size) },
		Saved:    func(bytes int64) { c.Links.saved(from, bytes) },
	}), nil
}

// deltaSource returns the registry that is worth asking for the deltas of an origin, or "".
func (c *Cache) deltaSource(ctx context.Context, at meta.Origin) (host string) {
	for _, name := range c.mirrors.all(ctx).Of(at.Name, false) {
		if c.Client.MayHaveDeltas(name, delta.Format) && c.Links.bandwidthScarce(hostOf(name)) {
			return hostOf(name)
		}
	}
	return ""
}

// near reports whether this node can read a blob without a slow link: the blob is in the bucket, or a node holds it
// that is on this side of the links into zones.
func (c *Cache) near(_ context.Context, d digest.Digest) bool {
	if c.Bucket {
		return true
	}
	copies, err := c.Meta.Copies(d)
	if err != nil || len(copies) == 0 {
		return false
	}
	return slices.ContainsFunc(c.Meta.Nodes(), func(n meta.Node) bool {
		usable := n.ID == c.Nodes.Self() || c.Nodes.Reachable(n.ID) && !c.unfitToFetch(replicate.Place{Zone: n.Zone})
		return usable && slices.Contains(copies[0].Holders, n.ID)
	}) || c.Nodes.SingleNode() && len(copies[0].Holders) > 0
}

// bandwidthScarce reports whether bytes from a registry are scarce. They are, unless the link is known to be fast and
// has no budget. A delta on a fast link costs seconds, but a whole layer on a slow link costs a quarter of an hour.
func (l *Links) bandwidthScarce(host string) bool {
	link := l.measure(host).State()
	zone := l.cfg.Inbound.State()
	limited := func(s remote.State) bool { return s.Monthly > 0 || s.Rate > 0 && s.Rate <= thinMax }
	return limited(link) || limited(zone) || link.Speed <= thinMax
}

// patience returns how long the delta of a layer is worth waiting for: as long as the whole layer would take. With a
// monthly budget, bytes count more than time.
func (l *Links) patience(host string, size int64) time.Duration {
	link := l.measure(host).State()
	zone := l.cfg.Inbound.State()
	if link.Monthly > 0 || zone.Monthly > 0 {
		return exchange.PatienceMax
	}
	takes := func(rate int64) time.Duration {
		return time.Duration(min(float64(size)/float64(rate)*float64(time.Second), float64(exchange.PatienceMax)))
	}
	rates := slices.DeleteFunc([]int64{link.Speed, link.Rate, zone.Rate}, func(rate int64) bool { return rate <= 0 })
	if len(rates) == 0 {
		return max(takes(thinMax), unmeasuredPatience)
	}
	return takes(slices.Min(rates))
}

// measure returns the link that counts the bytes of a registry. Without an Upstream object, it only measures the speed.
func (l *Links) measure(host string) *remote.Link {
	if link := l.To(host); link != nil {
		return link
	}
	link := &remote.Link{}
	if earlier, is, _ := l.unnamed.PeekOrAdd(host, link); is {
		return earlier
	}
	return link
}

// savedPrefix begins the names of the links that count the bytes which deltas have saved for an upstream. So these
// counts are stored, and added up for all nodes, as those of the real links are.
const savedPrefix = "saved/"

// savings returns the count of the bytes that deltas have saved for an upstream.
func (l *Links) savings(upstream string) *remote.Link {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all[savedPrefix+upstream] == nil {
		l.all[savedPrefix+upstream] = l.newLink()
	}
	return l.all[savedPrefix+upstream].Link
}

// saved counts bytes that did not have to come from a registry.
func (l *Links) saved(host string, bytes int64) {
	u, is := l.OfHost(host)
	if l.toCentre(host) != nil { // as in To
		u.Name, is = centreLink, true
	}
	if is {
		l.savings(u.Name).Add(bytes)
		l.savedBytes.WithLabelValues(u.Name).Add(float64(bytes))
	}
}
