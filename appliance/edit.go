package appliance

import (
	"context"
	"time"

	"skerry.dev/skerry/appliance/images/edit"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/meta"
)

// editor deletes, restores, tags and copies images as a client of the registry.
func (a *Appliance) editor() *edit.Editor {
	return edit.New(edit.Config{
		Meta: a.meta, Log: a.log, Registry: registry.Own(a.server.WatchPushes(a.registry)), Auth: a.access.Registry(),
		Audit: a.access.RecordRegistry, Confirm: a.cluster.Confirm, ReadOnly: a.objects.ReadOnly,
		Now: a.cluster.Clock.Now, ClockWrong: a.cluster.Clock.Wrong, InUse: a.inUse,
		Grace: func() time.Duration { return a.live.Now().Grace },
		Rules: a.objects.RetentionRules, Guard: a.sites.RetentionGuard, Stream: a.kubernetes.CreateStream,
		GraphData: a.objects.GraphData, OfRollouts: a.sites.OfRollouts, Keepers: a.sites.Keepers, Cache: a.cache,
	})
}

// inUse returns the images that the Kubernetes cluster uses now, or nil without a cluster.
func (a *Appliance) inUse(ctx context.Context) (meta.InUse, error) {
	u, _, err := a.kubernetes.Needed(ctx)
	return u, err
}
