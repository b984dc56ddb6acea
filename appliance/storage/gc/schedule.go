package gc

import (
	"context"
	"errors"
	"net/http"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/usage"
)

// A scheduledJob deletes images on the schedule of the ImagePruner.
type scheduledJob struct {
	suspendable bool // whether spec.suspend of the ImagePruner applies
	// run does the job, and logs the result. If it is not known which images are in use, run returns true, and is called
	// again with retry set.
	run func(ctx context.Context, retry bool) (postponed bool)
}

// runOnSchedule runs a job when it is due and this node leads, until ctx ends. It reads the ImagePruner every minute,
// so a new schedule needs no restart. A run that was due while the node was stopped is not made up for. A run that was
// due during a suspension starts when the suspension ends, as with a CronJob.
func (g *Collector) runOnSchedule(ctx context.Context, job scheduledJob, leading func() bool) error {
	since := g.Cluster.Clock.Now() // the clock of the cluster, so that a new leader neither skips nor repeats a run
	postponed := false
	for ok := wait.For(ctx, time.Minute); ok; ok = wait.Tick(ctx, time.Minute) {
		p, err := g.Objects.Pruner()
		if err != nil {
			g.Log.WarnContext(ctx, "image pruner not read", "err", err)
			continue
		}
		now := g.Cluster.Clock.Now()
		if now.Before(since) || g.Cluster.Clock.Doubt() != nil {
			since = now // a step of the clock makes no run due
		}
		if job.suspendable && p.Suspend || now.Before(p.Next(since)) {
			continue
		}
		if leading() && job.run(ctx, postponed) {
			postponed = true
			continue
		}
		postponed = false
		since = now
	}
	return nil
}

// pruningJob applies the rules of the ImagePruner.
func (g *Collector) pruningJob() scheduledJob {
	return scheduledJob{suspendable: true, run: func(ctx context.Context, retry bool) bool {
		_, err := g.Prune(ctx, api.PruneRequest{}, prunerActor)
		switch {
		case errors.Is(err, usage.ErrUnknown):
			if !retry {
				g.Log.WarnContext(ctx, "pruning postponed", "err", err)
			}
			return true
		case err != nil:
			g.Log.WarnContext(ctx, "pruning failed", "err", err)
		}
		return false
	}}
}

// retentionJob applies the rules of the RetentionPolicy objects. They are also in force while the ImagePruner is
// suspended, because they have a field of their own for that.
func (g *Collector) retentionJob() scheduledJob {
	return scheduledJob{run: func(ctx context.Context, retry bool) bool {
		r := new(http.Request).WithContext(ctx)
		r.RemoteAddr = "schedule" // for the audit log
		report, err := g.Retain(r, api.RetentionRequest{Scheduled: true}, auth.ActorPruner)
		switch {
		case errors.Is(err, usage.ErrUnknown):
			if !retry {
				g.Log.WarnContext(ctx, "retention postponed", "err", err)
			}
			return true
		case err != nil:
			g.Log.WarnContext(ctx, "retention failed", "tags", report.Deleted, "err", err)
		case report.Deleted > 0:
			g.Log.InfoContext(ctx, "tags deleted by retention rules", "tags", report.Deleted, "bytes", report.FreedBytes)
		}
		return false
	}}
}
