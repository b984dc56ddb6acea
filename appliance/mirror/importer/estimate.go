package importer

import (
	"math"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
)

// A limitedLink is a link with the limits that an object sets for it, as a plan uses it. The zero value has no limits.
type limitedLink struct {
	remote.LinkState
	object string // for example Zone/ship; empty if no object sets limits
}

// mirroring returns the link into the zone of the leader, because the leader fetches all mirrored images. The link has
// this node's part of the zone's rate.
func (im *Importer) mirroring() limitedLink {
	n, known := im.Cluster.Leader()
	if !known {
		return limitedLink{}
	}
	zone := strings.ToLower(n.Zone)
	spec := im.Objects.ZoneLink(zone)
	if spec == nil {
		return limitedLink{}
	}
	link := im.Links.Into(zone).Under(cache.LimitsOf(spec))
	link.Speed = 0 // the measured speed includes everything that came into the zone
	link.Sharing = im.Cluster.Sharing(n.Zone)
	return limitedLink{link, resource.ZoneKind + "/" + zone}
}

// transferTime returns the least time that n bytes take under the limits of the link, however fast the upstream is.
func (l limitedLink) transferTime(n int64) time.Duration {
	l.Speed = max(n, 1)
	takes, _ := remote.Takes(n, l.LinkState) // succeeds, because the speed is known
	return takes.Whole
}

// rate returns the rate in bytes per second that applies outside of the time windows. 0 means no limit.
func (l limitedLink) rate() int64 { return l.Rate / int64(max(l.Sharing, 1)) }

// estimateDuration estimates how long the bytes of u take from its upstream into the zone of the node that mirrors. It
// records in u which of the two links is the slower one, and the limits of both.
func (im *Importer) estimateDuration(u *plannedUpstream, zone limitedLink) (takes remote.Estimate, ok bool) {
	link := im.Links.To(u.Registry)
	if link == nil {
		link = &remote.Link{}
	}
	own := limitedLink{LinkState: link.Under(cache.LimitsOf(u.link))}
	if u.link != nil {
		own.object = resource.UpstreamKind + "/" + u.Name
	}
	u.BoundBy = own.object
	if zone.object != "" && (own.object == "" || zone.transferTime(u.Bytes) > own.transferTime(u.Bytes)) {
		u.BoundBy = zone.object
	}
	for _, b := range []limitedLink{own, zone} {
		if r := b.rate(); r > 0 && (u.Rate == 0 || r < u.Rate) {
			u.Rate = r
		}
		if left := max(b.Monthly-b.Used, 0); b.Monthly > 0 && (u.Left == nil || left < *u.Left) {
			u.Left = &left
		}
	}
	if takes, ok = remote.Takes(u.Bytes, own.LinkState, zone.LinkState); ok {
		u.Seconds = seconds(takes.Whole)
	}
	return takes, ok
}

// seconds returns d in whole seconds, rounded up.
func seconds(d time.Duration) *int64 {
	s := int64(math.Ceil(d.Seconds()))
	return &s
}
