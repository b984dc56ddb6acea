package appliance

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/server"
	"skerry.dev/skerry/appliance/sockets"
	"skerry.dev/skerry/appliance/status"
	"skerry.dev/skerry/appliance/wait"
)

// openRepaired is openOnAnyDisk, after a repair if the metadata is corrupt. It closes the sockets of from.
func openRepaired(ctx context.Context, cfg Config, from inheritedState, log *slog.Logger) (*Appliance, error) {
	defer func() { _ = from.sockets.Close() }()
	ctx = cluster.Automatic(sockets.With(ctx, cfg.Network))
	for pause := time.Duration(0); ; pause = time.Second {
		if cluster.NeedsRepair(from.cause) {
			if err := repair(ctx, cfg, &from, log); err != nil {
				return nil, err
			}
		}
		a, err := openOnAnyDisk(ctx, cfg, from, log)
		if errors.Is(err, cluster.ErrGivenUp) && pause == 0 { // a second time, the registry was not set aside
			continue
		}
		if !cluster.NeedsRepair(err) || !wait.For(ctx, pause) {
			return a, err
		}
		from.cause = err
	}
}

// repair runs an appliance without metadata until the metadata is repaired. It leaves its sockets in from.
func repair(ctx context.Context, cfg Config, from *inheritedState, log *slog.Logger) (err error) {
	a, err := openDisk(ctx, cfg, from, log, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(datadir.NamedError(err), a.Close()) }()
	r, err := a.cluster.OpenRepair(ctx, from.cause)
	a.publicListener = a.cluster.Listener
	if err != nil {
		return err
	}
	if err := a.openTLS(); err != nil {
		return err
	}
	if err := a.listen(ctx); err != nil {
		return err
	}
	standIn := server.Repairing{Log: log, Status: func() api.Status { return a.Parts().WithoutMetadata(r.Message()) }}
	defer standIn.Close()
	a.metrics.all.MustRegister(append(status.RepairCollectors(standIn.Status), server.BuildInfo())...)
	standIn.ServePublic(a.publicListener)
	standIn.ServePublic(a.filesListener)
	standIn.ServeLocal(a.socketListener)
	standIn.ServeMetrics(a.metricsListener, server.Scrapes(a.metrics.all, log))
	if err := r.Run(ctx); err != nil {
		return err
	}
	if err := a.keepSockets(); err != nil {
		return err
	}
	earlier := from.sockets
	from.sockets = a.listeners.TakeKept()
	return earlier.Close()
}

// prepareRepair starts the end of Run with [ErrReopen] if the metadata or its log needs that.
func (a *Appliance) prepareRepair(ctx context.Context) error {
	cause := a.cluster.ReopenCause()
	if cause == nil {
		return nil
	}
	a.log.WarnContext(ctx, "reopening the metadata", "because", cause)
	if err := a.keepSockets(); err != nil {
		return err
	}
	a.cause = datadir.NamedError(cause)
	return nil
}
