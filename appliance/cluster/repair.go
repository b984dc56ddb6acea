package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// A Repair replaces the corrupt metadata of a node. The node keeps its log and its vote, so it remains a member of its
// cluster. It does not vote meanwhile.
type Repair struct {
	cluster  *Cluster
	cause    error
	sources  []*repairSource        // owned by Run
	obstacle atomic.Pointer[string] // why the last round failed, with the remedy; nil before its end
}

// OpenRepair takes the place of [Cluster.Open] after an error for which [NeedsRepair] is true. The caller must call
// [Repair.Run] and [Cluster.Close], and no other method of c.
func (c *Cluster) OpenRepair(ctx context.Context, cause error) (*Repair, error) {
	r := &Repair{cluster: c, cause: cause, sources: c.localSources()}
	if r.unreadable() {
		c.Log.ErrorContext(ctx, "metadata is unreadable", "err", withoutRemedy(cause))
	} else {
		c.Log.ErrorContext(ctx, "metadata is corrupt", "err", withoutRemedy(cause))
		c.markCorrupt(ctx, cause)
	}
	if err := c.openWithoutMetadata(ctx); err != nil {
		return nil, err
	}
	if c.hadPeers() {
		c.loadAddresses()
		r.sources = append(r.sources, &repairSource{name: "a peer", restore: c.restoreFromPeers, pauseMax: pollEvery})
	}
	return r, nil
}

// unreadable reports whether the cause is a read error that may pass.
func (r *Repair) unreadable() bool {
	return errors.Is(r.cause, meta.ErrUnreadable) && !errors.Is(r.cause, meta.ErrDamaged)
}

// Message returns the node, the cause and the remedy. It may be called concurrently with Run.
func (r *Repair) Message() string {
	text := fmt.Sprintf("Node %s serves nothing, because it cannot use its metadata (%s). ",
		r.cluster.Settings.Node, withoutRemedy(r.cause))
	if obstacle := r.obstacle.Load(); obstacle != nil {
		return text + "It cannot repair itself yet: " + *obstacle +
			"; see skerry manual node-repair#the-metadata-is-corrupt."
	}
	return text + "It is repairing itself."
}

// Run returns nil when the metadata is repaired. It calls Settings.Waiting after each round without success, and
// continues until ctx ends or another disk covers the data directory.
func (r *Repair) Run(ctx context.Context) error {
	c := r.cluster
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	background.Go(func() { r.refusePeers(ctx) })
	background.Go(func() {
		for wait.For(ctx, retryMin) {
			r.report(c.Settings.Repairing)
		}
	})
	for pause := time.Duration(0); wait.For(ctx, pause); pause = retryMin {
		if err := c.Dir.Check(); errors.Is(err, datadir.ErrReplaced) {
			return err
		}
		err := r.round(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			break
		}
		obstacle := datadir.Named(err.Error())
		if before := r.obstacle.Swap(&obstacle); before == nil || *before != obstacle {
			c.Log.ErrorContext(ctx, "cannot repair metadata yet", "because", obstacle)
		}
		r.report(c.Settings.Waiting)
	}
	return fmt.Errorf("%w: %s", ctx.Err(), r.Message())
}

// round tries each source that is due.
func (r *Repair) round(ctx context.Context) error {
	c := r.cluster
	if checkpoint := r.sources[0]; r.unreadable() && checkpoint.try(ctx) == nil {
		c.Log.InfoContext(ctx, "metadata is readable again")
		return nil
	}
	if err := c.mayRepair(); err != nil {
		return err
	}
	var failures []string
	remedy := "Stop the registry, and run skerry check --repair. If that fails, add --salvage, " +
		"or restore a backup with skerry restore"
	if c.inCluster() {
		remedy = "Start the other nodes, with this version. If they have no quorum without this node, use " +
			"skerry cluster recover on one of them. If none has intact metadata, use skerry restore"
	}
	for _, s := range r.sources {
		err := s.try(ctx)
		if err == nil {
			return c.finishRepair(ctx, r.cause, s.name)
		}
		failures = append(failures, s.failure())
		if datadir.NoRoom(err) || errors.Is(err, meta.ErrFull) {
			remedy = "Free disk space for a second copy of the metadata"
		}
	}
	if c.removal.by.Load() != nil {
		return errors.New("it was removed from the cluster. " + c.wipeRemedy(c.Settings.Node))
	}
	return fmt.Errorf("%s. %s", strings.Join(failures[1:], "; "), remedy) // the first one repeats the cause
}

// report passes the state to a function of the supervisor, which may be nil.
func (r *Repair) report(to func(message string)) {
	if to != nil {
		to(string(problem.MetadataCorrupt) + ": " + r.Message())
	}
}

// refusePeers responds to the other nodes with the message, for their status, until ctx ends.
func (r *Repair) refusePeers(ctx context.Context) {
	c := r.cluster
	if c.Peers == nil {
		return
	}
	_ = c.Peers.Raft().Close() // never fails
	s := peer.Server(peer.Refusing(corruptSentinel(), r.Message), c.Log)
	context.AfterFunc(ctx, func() { _ = s.Close() })
	_ = s.Serve(c.Peers.HTTP()) // the repair does not depend on it
}
