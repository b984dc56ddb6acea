package gc

import (
	"context"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// recordLoop writes the records by which the jobs judge pulls, until ctx ends. It also runs without rules, because
// skerry rm --not-pulled and later rules need the records.
func (g *Collector) recordLoop(ctx context.Context, leading func() bool) error {
	for {
		if leading() && g.Cluster.Clock.Doubt() == nil {
			if err := g.Keep.RecordUptime(ctx, g.Cluster.Clock.Now()); err != nil { // the next minute tries again
				g.Log.DebugContext(ctx, "cannot record that the registry runs", "err", err)
			}
		}
		if err := g.Keep.SaveClaims(ctx); err != nil {
			g.Log.DebugContext(ctx, "cannot record the claims of clients", "err", err)
		}
		if !wait.For(ctx, wait.UntilTick(time.Minute)) {
			return nil
		}
	}
}
