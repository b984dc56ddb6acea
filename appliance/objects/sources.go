package objects

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A loader puts objects into an [Effective]. It keeps the generic caches out of reach of other packages, each of which
// would compile their methods again.
type loader interface {
	loadChanged(ctx context.Context, db *meta.DB, log *slog.Logger, next *Effective)
}

// caches have the objects of the kinds that can have many objects and are part of [Effective].
type caches struct {
	upstreams                 cache[resource.Upstream, Upstreams]
	zones                     setCache[*resource.Link]
	webhooks                  setCache[resource.Webhook]
	DigestMirrors, TagMirrors setCache[resource.Mirrors]
}

func newCaches() *caches {
	readMirrors := func(doc []byte) (resource.Mirrors, error) { return resource.ReadMirrors(doc) }
	return &caches{
		upstreams:     cache[resource.Upstream, Upstreams]{kind: resource.UpstreamKind, read: resource.ReadUpstream},
		zones:         setCache[*resource.Link]{kind: resource.ZoneKind, read: resource.ReadZone},
		webhooks:      setCache[resource.Webhook]{kind: resource.WebhookKind, read: resource.ReadWebhook},
		DigestMirrors: setCache[resource.Mirrors]{kind: resource.DigestMirrorKind, read: readMirrors},
		TagMirrors:    setCache[resource.Mirrors]{kind: resource.TagMirrorKind, read: readMirrors},
	}
}

// loadChanged reads the objects that have changed, and puts the caches into next. It leaves out invalid objects, and
// logs them.
func (c *caches) loadChanged(ctx context.Context, db *meta.DB, log *slog.Logger, next *Effective) {
	if _, err := c.upstreams.refresh(db); err != nil {
		log.WarnContext(ctx, "cannot read all upstreams", "err", err)
	}
	if _, err := c.zones.refresh(db); err != nil {
		log.WarnContext(ctx, "cannot read all zones", "err", err)
	}
	if _, err := c.webhooks.refresh(db); err != nil {
		log.WarnContext(ctx, "cannot read all webhooks", "err", err)
	}
	_, digests := c.DigestMirrors.refresh(db)
	_, tags := c.TagMirrors.refresh(db)
	if err := errors.Join(digests, tags); err != nil {
		log.WarnContext(ctx, "cannot read all mirror sets", "err", err)
	}
	next.Upstreams = c.upstreams.valid
	next.Zones = c.zones.valid
	next.Webhooks = c.webhooks.valid
	next.DigestMirrors = c.DigestMirrors.valid
	next.TagMirrors = c.TagMirrors.valid
}

// ZoneLink returns the limits for traffic into a zone, or nil if no object sets any.
func (o *Objects) ZoneLink(zone string) *resource.Link {
	link, _ := o.Effective().Zones.Get(strings.ToLower(zone))
	return link
}

// Sources returns the registry sources of image.config. If the object is invalid, the result is zero, and its status
// reports the error.
func (o *Objects) Sources() resource.Sources {
	k, _ := resource.KindOf(resource.ImageKind)
	image, err := o.Get(k, resource.SingleName)
	if err != nil {
		return resource.Sources{}
	}
	s, _ := resource.ReadSources(image.Doc)
	return s
}

// ForeignCA returns the CA certificates that image.config trusts for the registry host. They are in the ConfigMap that
// additionalTrustedCA names. A port follows two dots in its keys, because a key must not contain a colon. ForeignCA
// returns nil if there are none.
func (o *Objects) ForeignCA(host string) ([]byte, error) {
	k, _ := resource.KindOf(resource.ImageKind)
	image, err := o.Get(k, resource.SingleName)
	if err != nil {
		return nil, err
	}
	name, err := resource.TrustedCA(image.Doc)
	if name == "" || err != nil {
		return nil, err
	}
	data, err := o.ConfigMap(name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil, nil // the status of the object reports it
	}
	var ca []byte
	for _, key := range slices.Sorted(maps.Keys(data)) {
		if text := data[key]; len(text) > 0 && naming.IsCAKeyOf(key, host) {
			ca = append(append(ca, text...), '\n')
		}
	}
	return ca, err
}
