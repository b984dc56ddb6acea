package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"skerry.dev/skerry/appliance/trace"
	"skerry.dev/skerry/blobstore/stall"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// The packages raft and meta do not know each other. The types in this file connect them.

// stateMachine lets the log apply its entries to the metadata.
type stateMachine struct{ *meta.DB }

var _ raft.StateMachine = stateMachine{}

// Snapshot implements [raft.StateMachine].
func (s stateMachine) Snapshot() (*raft.Snapshot, error) {
	snap, err := s.DB.Snapshot()
	if err != nil {
		return nil, err
	}
	return &raft.Snapshot{
		Index: snap.Index, Position: snap.Position, Size: snap.Size, WriterTo: snap, Closer: snap,
	}, nil
}

// A joiningMachine takes the checkpoints while a new member receives the log, because [meta.DB.Run] starts only later.
type joiningMachine struct {
	stateMachine
	joining *atomic.Bool
}

// Apply implements [raft.StateMachine].
func (m joiningMachine) Apply(indexes []uint64, commands [][]byte, position []byte) ([][]byte, error) {
	results, err := m.DB.Apply(indexes, commands, position)
	if err == nil && m.joining.Load() {
		_ = m.LimitGrowth() // the commands are applied; Run repeats the checkpoint and reports its error
	}
	return results, err
}

// proposer sends the commands of the metadata to the log.
type proposer struct{ node *raft.Node }

var _ meta.Proposer = proposer{}

// Propose implements [meta.Proposer]. It translates the errors of the log to those of package meta.
func (p proposer) Propose(ctx context.Context, command []byte) ([]byte, error) {
	ctx, span := trace.Start(ctx, "commit and apply a log entry")
	result, err := p.node.Propose(ctx, command)
	span.End(err)
	switch {
	case err == nil:
		return result, nil
	case errors.Is(err, raft.ErrTooLarge):
		return nil, err
	case errors.Is(err, raft.ErrNoLeader):
		return nil, fmt.Errorf("%w: %w", meta.ErrUnavailable, err)
	case errors.Is(err, raft.ErrFull):
		return nil, fmt.Errorf("%w: %w: %w", meta.ErrFull, meta.ErrUnsettled, err)
	case errors.Is(err, raft.ErrStopped), errors.Is(err, raft.ErrClosed), errors.Is(err, raft.ErrDiverged),
		errors.Is(err, raft.ErrDamaged), errors.Is(err, stall.ErrStalled),
		errors.Is(err, raft.ErrOutcomeUnknown) && ctx.Err() == nil:
		return nil, fmt.Errorf("%w: %w: %w", meta.ErrUnavailable, meta.ErrUnsettled, err)
	}
	return nil, fmt.Errorf("%w: %w", meta.ErrUnsettled, err)
}
