package gc

import (
	"context"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/objects"
)

// RunPruning runs the scheduled pruner without a raft node.
func (g *Collector) RunPruning(ctx context.Context, leading func() bool) error {
	return g.runOnSchedule(ctx, g.pruningJob(), leading)
}

// RunRetention runs the scheduled retention without a raft node.
func (g *Collector) RunRetention(ctx context.Context, leading func() bool) error {
	return g.runOnSchedule(ctx, g.retentionJob(), leading)
}

// RunRecords records the uptime and the claims without a raft node.
func (g *Collector) RunRecords(ctx context.Context, leading func() bool) error {
	return g.recordLoop(ctx, leading)
}

// MissedRuns returns the leader's warnings about missed runs.
func (g *Collector) MissedRuns() []problem.Problem { return g.missedRuns() }

// FailedRuns returns the leader's problems with failed runs.
func (g *Collector) FailedRuns() []problem.Problem {
	return append(g.failedRun(objects.PrunerJob, problem.PruningFails, ""),
		g.failedRun(objects.RetentionJob, problem.RetentionFails, "")...)
}
