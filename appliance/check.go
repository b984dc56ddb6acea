package appliance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/storage/gc"
	"skerry.dev/skerry/meta"
)

// Check looks for problems in the data directory of a node that is not running, and calls found for each. It changes
// nothing. It returns an error if the check cannot be completed, for example because a process uses the directory.
func Check(
	ctx context.Context, data string, storage config.Storage, log *slog.Logger, found func(meta.Problem),
) (err error) {
	if err := cluster.CheckFounded(data); err != nil {
		return fmt.Errorf("no data to check: %w; give the data directory of a registry", err)
	}
	a, err := openStores(ctx, config.Config{
		Data: data, Storage: storage,
		DiskSoft: 100, DiskHigh: 100, DiskCritical: 100, // a full disk must not stop the check
	}, nil, log, true)
	if err != nil {
		return err
	}
	c := gc.New(gc.Config{
		Settings: a.cfg, Live: &a.live, Dir: a.dir, Log: log, Cluster: a.cluster, Objects: a.objects, Storage: a.storage,
		Meta: a.meta,
	})
	return errors.Join(datadir.NamedError(c.Check(ctx, found)), a.Close())
}
