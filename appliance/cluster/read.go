package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/stall"
)

const (
	// staleAfter is how long a read waits for its confirmation in any case. Then it checks each recheckEvery whether
	// waiting can still help.
	staleAfter   = 250 * time.Millisecond
	recheckEvery = 50 * time.Millisecond
	// behindFor is how long the status reports a refused read, unless a later one succeeds.
	behindFor = 30 * time.Second
)

var errBehind = errors.New("this node has not applied the changes of the leader in time")

// ConfirmRead is [Cluster.Confirm] for pulls. While the leader is reachable, it waits until this node has caught up,
// and returns an error after CallMax (I5). If waiting cannot help, it reports that the read may be stale (I8).
func (c *Cluster) ConfirmRead(ctx context.Context) (stale bool, err error) {
	if c.alwaysCurrent() {
		return false, nil
	}
	stale, err = confirmRead(ctx, c.Confirm, c.canCatchUp)
	if errors.Is(err, errBehind) {
		c.refusedRead.Store(new(time.Now()))
	} else if err == nil && c.refusedRead.Load() != nil {
		c.refusedRead.Store(nil)
	}
	return stale, err
}

// confirmRead runs confirm, which must have a timeout, for as long as canCatchUp returns true.
func confirmRead(
	ctx context.Context, confirm func(context.Context) error, canCatchUp func(since time.Time) bool,
) (stale bool, err error) {
	begun := time.Now()
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	slow := time.AfterFunc(staleAfter, func() { // ends with the read
		defer giveUp()
		for canCatchUp(time.Time{}) {
			if !wait.For(waiting, recheckEvery) {
				return
			}
		}
	})
	defer slow.Stop()
	switch err := confirm(waiting); {
	case err == nil:
		return false, nil
	case ctx.Err() != nil:
		return false, ctx.Err()
	case waiting.Err() == nil && errors.Is(err, context.DeadlineExceeded) && canCatchUp(begun.Add(staleAfter)):
		return false, fmt.Errorf("%w: %w", errBehind, err)
	}
	return true, nil
}

// canCatchUp reports whether a reachable leader was alive after the given time, and this node can apply its entries. A
// node with a full disk (I9) or an unknown command cannot.
func (c *Cluster) canCatchUp(since time.Time) bool {
	if err := c.Node.Status().Err; err != nil && !errors.Is(err, stall.ErrStalled) {
		return false
	}
	if c.Pressure() == blobstore.Critical { // a snapshot may not fit
		return false
	}
	leader := c.Node.LiveLeader(since)
	if leader == "" {
		return false
	}
	seen := c.statusOf(leader)
	if !seen.asked.IsZero() && time.Since(seen.asked) > time.Second {
		c.PollSoon() // heartbeats do not show that this node can connect to the leader
	}
	return seen.cause == nil
}

// BehindError returns an error if reads of tags fail, because the log of this node is stalled while the leader goes on.
// It reads only memory.
func (c *Cluster) BehindError() error {
	stalled := c.Node.Stalled()
	if stalled == nil || !c.canCatchUp(time.Time{}) {
		return nil
	}
	if c.statusOf(c.Node.LiveLeader(time.Time{})).applied <= c.Node.Status().AppliedIndex {
		return nil
	}
	return fmt.Errorf("%w: %w", errBehind, stalled)
}

// RefusesReads reports whether the last read that needed a confirmation was recent, and was refused.
func (c *Cluster) RefusesReads() bool {
	at := c.refusedRead.Load()
	return at != nil && time.Since(*at) < behindFor
}
