package cluster

import (
	"context"
	"log/slog"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// RepairMetadata runs [meta.Repair] with the log of a stopped node. The log and the vote are kept, so the node remains
// a member of its cluster.
func RepairMetadata(ctx context.Context, data string, log *slog.Logger) (repaired bool, err error) {
	err = withStopped(data, log, func(c *Cluster) error {
		if err := c.enter(ctx); err != nil {
			return err
		}
		if err := c.openLogDir(); err != nil {
			return err
		}
		dir, err := c.Dir.Sub(datadir.Meta)
		if err != nil {
			return err
		}
		repaired, err = meta.Repair(ctx, meta.DBConfig{Dir: dir, Log: log}, func(db *meta.DB) error {
			_, err := raft.Replay(c.logConfig(), stateMachine{db})
			return err
		})
		return err
	})
	return repaired, err
}
