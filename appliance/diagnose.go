package appliance

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/diagnose"
)

// collector returns what makes archives about the state of this node, and of the others.
func (a *Appliance) collector(from diagnose.Source) *diagnose.Collector {
	return diagnose.New(diagnose.Config{
		Name: a.cfg.Node, Source: from, Metrics: a.metrics.all, CA: a.CA, Process: a.cfg.Process,
		Meta: a.meta, Others: a.cluster.Others, Ask: a.cluster.Diagnosis,
	})
}

// Diagnose returns an archive about a node that is not running: its settings, and what its files tell. It changes
// nothing. The archive also has found, which is what the caller knows to be wrong, or nil.
func Diagnose(ctx context.Context, cfg config.Config, process config.Process, found error) ([]byte, error) {
	if _, err := os.Stat(filepath.Join(cfg.Data, datadir.Meta)); err != nil { // openStores would create the directory
		return diagnose.Stopped(cfg.Node, process, nil, errors.Join(found, err))
	}
	a, err := openStores(ctx, config.Config{
		Data: cfg.Data, Storage: cfg.Storage, Node: cfg.Node,
		DiskSoft: 100, DiskHigh: 100, DiskCritical: 100, // a full disk must not stop the diagnosis
	}, nil, slog.New(slog.DiscardHandler), true)
	if err != nil {
		return diagnose.Stopped(cfg.Node, process, nil, errors.Join(found, err))
	}
	archive, err := diagnose.Stopped(a.cfg.Node, process, a.meta, found)
	return archive, errors.Join(err, a.Close())
}
