package gc

import (
	"context"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// weekendGrace lets people undo on Monday what a rule has deleted on Friday (ADR 184).
const weekendGrace = 96 * time.Hour

// withScheduledGrace returns the context for a run that no person watches.
func (g *Collector) withScheduledGrace(ctx context.Context) context.Context {
	return meta.WithGrace(ctx, scheduledGrace(g.Live.Now(), g.disks))
}

// scheduledGrace returns the grace period for the deletions of a scheduled run.
func scheduledGrace(c config.Config, disks func() []blobstore.Usage) time.Duration {
	if c.GraceSet || c.Grace != config.Defaults().Grace {
		return c.Grace
	}
	mayNeedSpace := func(u blobstore.Usage) bool {
		bytes, files := u.Above(c.DiskLow)
		return !u.Measured() || u.State != blobstore.Normal || bytes+files > 0
	}
	if slices.ContainsFunc(disks(), mayNeedSpace) {
		return c.Grace
	}
	return weekendGrace
}

// disks returns the last known usage of all nodes. An unknown usage is zero.
func (g *Collector) disks() []blobstore.Usage {
	own, _ := g.Storage.Usage() // the status reports the error
	all := []blobstore.Usage{own}
	for _, n := range g.Cluster.Others() {
		seen, _ := g.Cluster.LastStatus(n.ID)
		all = append(all, blobstore.Usage{Total: seen.Capacity, Free: seen.Free, Used: seen.Capacity - seen.Free})
	}
	return all
}
