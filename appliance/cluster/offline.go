package cluster

import (
	"context"
	"errors"
	"fmt"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// A node that is offline, or whose disk is read-only, takes no part in the cluster: it neither votes nor leads.

// replay applies the entries that this node had applied before it stopped, and no others. After that the metadata is
// read-only.
func (c *Cluster) replay() error {
	standing, err := raft.Replay(c.logConfig(), stateMachine{c.db})
	if err != nil {
		return c.withRemedy(err)
	}
	c.standing = standing
	c.Meta = meta.NewStore(c.db, offlineProposer{}, meta.StoreConfig{Grace: c.Settings.Grace, Self: c.Self})
	return nil
}

// becomeStandalone turns the in-memory copy of a read-only data directory into a registry of its own, which other nodes
// cannot reach. Otherwise the node could vote, forget its vote when the process ends, and vote again.
func (c *Cluster) becomeStandalone() error {
	if err := c.replay(); err != nil {
		return err
	}
	if err := c.db.Checkpoint(0, nil); err != nil { // the log continues after the last checkpoint
		return err
	}
	if c.standing.Alone {
		return nil
	}
	return raft.Recover(c.logConfig(), stateMachine{c.db})
}

// errOffline is the reason why an offline node refuses changes.
var errOffline = errors.New("the data directory is open for reading only")

// offlineProposer refuses all commands.
type offlineProposer struct{}

var _ meta.Proposer = offlineProposer{}

// Propose implements [meta.Proposer].
func (offlineProposer) Propose(context.Context, []byte) ([]byte, error) {
	return nil, fmt.Errorf("%w: %w", meta.ErrUnavailable, errOffline)
}

// A readOnlyProposer refuses the commands of a read-only node as soon as the node is open. Commands before that are
// part of the start, and change only the copy.
type readOnlyProposer struct {
	proposer meta.Proposer
	cluster  *Cluster
}

// Propose implements [meta.Proposer].
func (p readOnlyProposer) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if p.cluster.Dir.ReadOnly() && p.cluster.Opened.Load() {
		return nil, fmt.Errorf("%w: %w", meta.ErrFull, p.cluster.Dir.Unwritable())
	}
	return p.proposer.Propose(ctx, command)
}
