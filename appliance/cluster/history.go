package cluster

import (
	"context"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/meta"
)

// newRecorder returns the recorder for the running log.
func (c *Cluster) newRecorder(store *meta.Store) *history.Recorder {
	return &history.Recorder{Store: store, Term: c.Node.Term, Confirm: func(ctx context.Context) error {
		if err := c.Confirm(ctx); err != nil {
			return fmt.Errorf("%w: %w", meta.ErrUnavailable, err)
		}
		return nil
	}}
}

// historyLoop begins a run whenever this node becomes the leader, until ctx ends. It is no job of
// [Cluster.WhileLeading], because a node that yields needs its history too.
func (c *Cluster) historyLoop(ctx context.Context) error {
	for ctx.Err() == nil && !c.Dir.ReadOnly() {
		_, changed := c.Node.Leadership()
		var again <-chan time.Time
		if err := c.History.Begin(ctx); err != nil {
			c.Log.DebugContext(ctx, "cannot record the history yet", "err", err) // the status reports a log that fails
			again = time.After(pollEvery)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-again:
		}
	}
	return nil
}

// PresentHistory returns the history, with the run of the present leader if it can be had in a moment.
func (c *Cluster) PresentHistory(ctx context.Context) (history.History, error) {
	c.CatchUpBriefly(ctx)
	ctx, cancel := context.WithTimeout(ctx, catchUpMax)
	defer cancel()
	_ = c.History.Begin(ctx) // fails on a full disk; an earlier position raises no alarm
	return c.History.Read()
}

// Claim lets this registry replace its copies: in the bucket, in backup directories and among its peers.
func (c *Cluster) Claim(ctx context.Context) error { return c.History.Claim(ctx, c.rivalClaims.Load()) }
