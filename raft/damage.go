package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"
)

// Damage returns nil, unless the node has halted because it has lost its vote or an entry after its checkpoint. Then
// it returns [ErrDamaged]. It reads only memory.
//
// The node may have acknowledged the lost entry, so its vote could elect a leader without it. To take part again it
// needs a snapshot that includes a later [Node.Barrier]; see [DiscardLog].
func (n *Node) Damage() error { return n.gate.cause(damaged) }

// Halted returns [ErrDiverged] or [ErrDamaged] if the node takes no part in the cluster and serves only unconfirmed
// reads. It reads only memory.
func (n *Node) Halted() error {
	if n.Diverged() {
		return ErrDiverged
	}
	return n.Damage()
}

// Restartable reports whether read errors or a full disk have caused the Damage, and have passed.
func (n *Node) Restartable() bool { return n.restartable.Load() }

func (n *Node) noteDamage(cause error) {
	n.gate.set(damaged, cause)
	n.cfg.Log.Error("log is corrupt, serving only reads", "err", cause)
}

// openHalted continues a start that has found damage. It leaves the files as they are, and replays what is left from
// memory.
func (n *Node) openHalted(at position, cause error) error {
	if err := n.logs.close(); err != nil {
		return err
	}
	prefix := n.startCheck(at).intactPrefix()
	n.logs.wal = prefix
	if last, _ := prefix.LastIndex(); last == 0 && at.index == 0 {
		return cause // there is nothing to serve
	}
	n.noteDamage(cause)
	return nil
}

// awaitDisk sets restartable as soon as a start would succeed. It ends with the node.
func (n *Node) awaitDisk() {
	if cause := n.Damage(); !isUnwritable(cause) && !isUnreadable(cause) {
		return
	}
	for pause := verifyPause; n.pause(pause); pause = min(2*pause, verifyPauseMax) {
		vote, err := openVote(n.cfg.Dir)
		if err != nil || vote.close() != nil || checkFreeSpace(n.cfg.Dir, roomMin) != nil {
			continue
		}
		if at, err := n.durablePosition(); err == nil && n.continues(at) == nil {
			n.restartable.Store(true)
			return
		}
	}
}

// continues returns nil if the log has all entries after a position, even if it needs a rewrite.
func (n *Node) continues(at position) error {
	check := n.startCheck(at)
	_, err := check.run()
	if isCorrupt(err) {
		_, err = check.planRewrite()
	}
	return unreadableAsDamage(err)
}

// unreadableAsDamage adds ErrDamaged to a read error.
func unreadableAsDamage(err error) error {
	if isUnreadable(err) && !errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// Barrier commits an entry and returns its index. Each later snapshot of the state machine includes it. Barrier
// returns ErrNoLeader if this node does not lead.
func (n *Node) Barrier(ctx context.Context) (uint64, error) {
	trouble, err := n.gate.enter()
	if err != nil {
		return 0, fmt.Errorf("commit barrier: %w", err)
	}
	f, err := n.await(ctx, trouble, func(timeout time.Duration) hraft.Future { return n.raft.Barrier(timeout) })
	if err != nil {
		return 0, fmt.Errorf("commit barrier: %w", n.troubleOr(err))
	}
	barrier, ok := f.(hraft.IndexFuture)
	if !ok {
		return 0, fmt.Errorf("commit barrier: a %T has no index", f)
	}
	return barrier.Index(), n.checkpointAt(barrier.Index())
}

// checkpointAt takes a checkpoint that includes a committed entry. All commands up to it must be applied.
func (n *Node) checkpointAt(index uint64) error {
	if at, err := n.durablePosition(); err != nil || at.index >= index {
		return err
	}
	id, err := n.logs.entryID(index)
	if err != nil {
		return err
	}
	return n.fsm.checkpoint(id.index, id.term)
}
