package raft

import (
	"context"
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"
)

// transferTries is how often a transfer is tried. Each attempt may take an election timeout, which can be too short for
// a busy machine.
const transferTries = 3

// Transfer transfers leadership to the voter id, or to the most suitable one if id is empty. It returns nil when this
// node does not lead any more, or if id is this node. Meanwhile ProposeHere returns ErrNoLeader; callers of Propose do
// not notice, because Propose tries again.
//
// Transfer returns ErrNoLeader if this node does not lead, or if no other voter can take over. It returns ErrNotMember
// if id has no vote.
func (n *Node) Transfer(ctx context.Context, id string) error {
	if n.raft.State() != hraft.Leader {
		return fmt.Errorf("transfer leadership: %w", ErrNoLeader)
	}
	if id == n.cfg.NodeID {
		return nil
	}
	to, ok := n.transferTarget()
	if id != "" {
		members := n.Members()
		i := indexOf(members, id)
		if i < 0 || !members[i].Voter {
			return fmt.Errorf("transfer leadership to %s: %w that has a vote", id, ErrNotMember)
		}
		to, ok = members[i], members[i].Reachable
	}
	if !ok {
		return fmt.Errorf("transfer leadership: %w: no other voter can be reached", ErrNoLeader)
	}
	n.cfg.Log.InfoContext(ctx, "transferring leadership", "to", to.ID)
	err := n.transferOnce(ctx, to)
	for tries := 1; err != nil && n.raft.State() == hraft.Leader; tries++ {
		if tries == transferTries || ctx.Err() != nil {
			return fmt.Errorf("transfer leadership to %s: %w", to.ID, err)
		}
		select {
		case <-time.After(retryEvery): // hashicorp/raft reports the result a moment before the attempt ends
		case <-ctx.Done():
		}
		err = n.transferOnce(ctx, to)
	}
	return nil
}

func (n *Node) transferOnce(ctx context.Context, to Member) error {
	done := make(chan error, 1)
	go func() { done <- untilClosed(n.transferTo(to), n.closing).Error() }() // ends after an election timeout
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (n *Node) transferTo(m Member) hraft.Future {
	if n.heartbeats != nil {
		n.heartbeats.transferTerm.Store(n.raft.CurrentTerm())
	}
	return n.raft.LeadershipTransferToServer(hraft.ServerID(m.ID), hraft.ServerAddress(m.Address))
}

// transferTarget returns the voter that should lead after this node. It must be reachable, eligible and healthy. A
// witness is chosen only if there is no other; among the rest, the longest log wins.
func (n *Node) transferTarget() (best Member, found bool) {
	better := func(a, b Member) bool {
		if wa, wb := n.serverInfo(a.ID).Witness, n.serverInfo(b.ID).Witness; wa != wb {
			return wb
		}
		return a.LastIndex > b.LastIndex
	}
	for _, m := range n.Members() {
		info := n.serverInfo(m.ID)
		if !m.Voter || !m.Reachable || m.ID == n.cfg.NodeID || info.Ineligible || info.Unhealthy {
			continue
		}
		if !found || better(m, best) {
			best, found = m, true
		}
	}
	return best, found
}
