package cache

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Links are the links to the registries that have an Upstream object, and into zones. Upstreams with one registry share
// one link. Links is safe for concurrent use.
type Links struct {
	cfg        *Config
	zoneWaits  atomic.Bool                     // whether copies wait for the link into the zone to open
	unnamed    lru.Cache[string, *remote.Link] // by host, for the registries without an Upstream object
	throttled  lru.Cache[string, time.Time]    // by host: when the download of a client last got a 429
	savedBytes *prometheus.CounterVec

	mu     sync.Mutex
	all    map[string]*limitedLink // by name of the upstream, or by zonePrefix and the name of the zone
	centre string                  // the host of the centre, whose link is in all; "" if there is none

	// After New, only the usage loop uses these fields.
	recorded usageByLink // of this node, as last read or saved
	current  bool        // whether recorded includes what this node saved before it was started
}

// unnamedMax is for how many registries without an Upstream object the speed is remembered.
const unnamedMax = 256

func newLinks(cfg *Config) *Links {
	// The link to the centre exists from the start, so that it gets its usage of this month with the first recall.
	l := &Links{cfg: cfg, all: map[string]*limitedLink{}}
	l.all[centreLink] = l.newLink()
	cfg.Inbound.UseClock(cfg.Now)
	l.savedBytes = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "skerry_upstream_saved_bytes_total",
		Help: "Bytes that did not have to come from an upstream to this node, because layers came as deltas.",
	}, []string{"upstream"})
	l.unnamed = lru.New[string, *remote.Link](unnamedMax)
	l.throttled = lru.New[string, time.Time](unnamedMax)
	return l
}

// A limitedLink is a link with the limits that its object sets.
type limitedLink struct {
	*remote.Link
	spec     *resource.Link
	recalled bool // whether the link knows its usage from before this node was started
}

// newLink returns a link whose months follow the time of the registry, so that a wrong clock renews no budget (I13).
func (l *Links) newLink() *limitedLink {
	link := &limitedLink{Link: &remote.Link{}}
	link.UseClock(l.cfg.Now)
	return link
}

// zonePrefix distinguishes the names of zones from those of upstreams.
const zonePrefix = "zone/"

// OfHost returns the Upstream object whose link is used for a registry. If there are several, one with spec.link wins.
func (l *Links) OfHost(host string) (found resource.Upstream, is bool) {
	for _, u := range l.cfg.Objects.Effective().Upstreams.Of(host).All() {
		if u.Link != nil {
			return u, true
		}
		if !is {
			found, is = u, true
		}
	}
	return found, is
}

// To returns the link to the registry called host, with its current limits. It returns nil if no object names the
// registry, and the registry is not the centre of this one.
func (l *Links) To(host string) *remote.Link {
	u, is := l.OfHost(host)
	if link := l.toCentre(host); link != nil {
		return link
	}
	if !is {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	link := l.all[u.Name]
	if link == nil {
		link = l.newLink()
		l.all[u.Name] = link
	}
	if link.spec != u.Link {
		link.spec = u.Link
		link.Limit(LimitsOf(u.Link))
	}
	return link.Link
}

// Into returns the link into a zone. For the zone of this node, this is the link that all its downloads use. For
// another zone, the link only knows the usage that the nodes of that zone saved.
func (l *Links) Into(zone string) *remote.Link {
	own := strings.EqualFold(zone, l.cfg.Zones.OwnZone())
	spec := l.cfg.Objects.ZoneLink(zone)
	l.mu.Lock()
	defer l.mu.Unlock()
	link := l.all[zonePrefix+zone]
	if link == nil || own != (link.Link == l.cfg.Inbound) {
		link = l.newLink()
		if own {
			link.Link = l.cfg.Inbound
		}
		l.all[zonePrefix+zone] = link
	}
	if link.spec != spec && !own { // LimitZone sets the limits of this node's zone
		link.spec = spec
		link.Limit(LimitsOf(spec))
	}
	return link.Link
}

// LimitZone applies the limits of the link into this node's zone. The nodes of the zone share its rate. It must be
// called when the object of the zone or the reachable nodes have changed.
func (l *Links) LimitZone() {
	own := l.cfg.Zones.OwnZone()
	limits := LimitsOf(l.cfg.Objects.ZoneLink(own))
	elsewhere := 0
	limits.Sharing = l.cfg.Zones.Sharing(own)
	for _, n := range l.cfg.Nodes.Others() {
		if n.Role == meta.RoleFull && n.State == meta.NodeActive && l.cfg.Zones.OtherZone(n) && l.cfg.Nodes.Reachable(n.ID) {
			elsewhere++
		}
	}
	policy := l.cfg.Storage.CopyPolicy()
	limits.Pushes = elsewhere < policy.Copies || policy.Zone.Refuse
	l.cfg.Inbound.Limit(limits)
	waiting := l.cfg.Inbound.State().Opens > 0
	if l.zoneWaits.Swap(waiting) && !waiting {
		l.cfg.Copies.Rescan()
	}
}

// LimitsOf returns the limits that spec.link of an object sets. nil means no limits.
func LimitsOf(l *resource.Link) (is remote.Limits) {
	if l == nil {
		return is
	}
	is = remote.Limits{Rate: l.Rate, Monthly: l.Monthly, Strict: l.Strict, Closed: l.Closed}
	for _, w := range l.Windows {
		is.Windows = append(is.Windows, remote.Window(w))
	}
	return is
}

// isolatedError is [remote.ErrOffline] for all upstreams, with its real cause.
type isolatedError struct{}

func (isolatedError) Error() string { return config.ErrIsolated.Error() }
func (isolatedError) Unwrap() error { return remote.ErrOffline }

// refuses returns why the registry of a repository must not be asked now, not even for clients. nil means that it may.
func (l *Links) refuses(repository string) error {
	if l.cfg.Isolated {
		return isolatedError{}
	}
	host, _, _ := strings.Cut(repository, "/")
	for _, u := range l.cfg.Objects.Effective().Upstreams.Of(host).All() {
		if u.Offline {
			return remote.ErrOffline
		}
	}
	if link := l.To(host); link != nil {
		return link.Refuses()
	}
	return nil
}

// Wait returns how long this node must wait until it may fetch from the upstream of repo with the priority of use.
func (l *Links) Wait(repo meta.RepoName, use remote.Priority) time.Duration {
	name, _, _ := strings.Cut(string(repo), "/")
	zone := l.cfg.Inbound.Wait(use)
	if u, is := l.cfg.Objects.Effective().Upstreams.Get(name); is {
		return max(zone, l.To(u.Registry).Wait(use))
	}
	return zone
}

// later returns a [*replicate.LaterError] if nothing may come from a registry now with that urgency.
func (l *Links) later(host string, urgency int) error {
	wait := max(l.cfg.Inbound.Wait(remote.Priority(urgency)), l.givingWay(host, urgency))
	if link := l.To(host); link != nil {
		wait = max(wait, link.Wait(remote.Priority(urgency)))
	}
	if wait > 0 {
		return &replicate.LaterError{After: wait}
	}
	return nil
}
