package gc

import "context"

// RunPruning runs the scheduled pruner without a raft node.
func (g *Collector) RunPruning(ctx context.Context, leading func() bool) error {
	return g.runOnSchedule(ctx, g.pruningJob(), leading)
}

// RunRetention runs the scheduled retention without a raft node.
func (g *Collector) RunRetention(ctx context.Context, leading func() bool) error {
	return g.runOnSchedule(ctx, g.retentionJob(), leading)
}
