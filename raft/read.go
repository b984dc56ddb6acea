package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"
)

// errRejecting is returned to a waiting caller when commands begin to be rejected; see commandGate.
var errRejecting = errors.New("commands are rejected")

// reachedEvery is how often a waiting reader checks the commit index. Entries that are not commands advance it without
// a notification.
const reachedEvery = 10 * time.Millisecond

// roundMax limits one request for a read index. Waiting readers repeat it.
const roundMax = 2 * time.Second

// ReadIndex waits until reads of the local state machine see every command that any node acknowledged before the call.
// With other voters, the leader asks a majority. All waiting readers share one request.
//
// On a single node it returns at once, except while the log is still being replayed after Start. It needs no room on
// the disk and works after the state machine has stopped.
//
// ReadIndex repeats the request until the context ends, and then returns ErrNoLeader if no leader has answered. It
// returns ErrClosed if the node is closed. A halted node returns ErrNoLeader and its cause immediately.
func (n *Node) ReadIndex(ctx context.Context) error {
	if n.decidesAlone() && n.Halted() == nil {
		if n.fsm.applied.index.Load() >= n.replayed {
			return nil
		}
		return n.waitApplied(ctx, n.replayed)
	}
	for {
		if cause := n.Halted(); cause != nil {
			return fmt.Errorf("read index: %w: %w", ErrNoLeader, cause)
		}
		_, changed := n.leader.state()
		index, err := n.readIndexOnce(ctx)
		if err == nil {
			return n.waitReached(ctx, index)
		}
		if n.gate.has(closed) {
			return fmt.Errorf("read index: %w", ErrClosed)
		}
		if n.onlyFollows() && n.raft.State() != hraft.Leader {
			return fmt.Errorf("read index: %w: %w", ErrNoLeader, err)
		}
		select {
		case <-changed:
		case <-time.After(retryEvery):
		case <-n.closing:
		case <-ctx.Done():
			return fmt.Errorf("read index: %w: %w: %w", ErrNoLeader, ctx.Err(), err)
		}
	}
}

func (n *Node) readIndexOnce(ctx context.Context) (uint64, error) {
	if n.raft.State() == hraft.Leader {
		return n.leaderReads.wait(ctx)
	}
	return n.forwardedReads.wait(ctx)
}

// ReadIndexHere answers the read request of another node. It returns the index that the state machine of that node
// must reach. If this node does not lead, or no majority confirms it after the request, it returns ErrNoLeader.
func (n *Node) ReadIndexHere(ctx context.Context, from string) (uint64, error) {
	index, err := n.leaderReads.wait(ctx)
	if err != nil {
		return 0, fmt.Errorf("read index here: %w", err)
	}
	n.heartbeats.notify(from, index)
	return index, nil
}

// ask sends the read request to the leader.
func (n *Node) ask() (uint64, error) {
	to, err := n.remoteLeader()
	if err != nil {
		return 0, err
	}
	// All waiting readers share the request, so it must not end with the context of one of them.
	ctx, cancel := context.WithTimeout(closeContext(n.closing), roundMax)
	defer cancel()
	ctx, stop := n.whileLeads(ctx, to.ID, 0)
	defer stop()
	return n.cfg.Peers.ReadIndex(ctx, to)
}

// confirm returns the current commit index if this node leads. A majority must confirm after the index was read that
// this node still leads.
func (n *Node) confirm() (uint64, error) {
	ctx, cancel := context.WithTimeout(closeContext(n.closing), roundMax)
	defer cancel()
	term := n.raft.CurrentTerm()
	if n.raft.State() != hraft.Leader || !n.leader.readyIn(term) {
		return 0, ErrNoLeader
	}
	// The barrier of this term was applied. So the commit index includes everything that former leaders acknowledged.
	index, begin := n.committed(), uint64(0)
	if n.heartbeats != nil {
		begin = n.heartbeats.requests.Load()
	}
	recent := func(h heartbeat) bool { return h.number > begin }
	for confirmed := false; !confirmed; {
		// Each VerifyLeader also makes hashicorp/raft send a heartbeat at once.
		err := n.verifyLeader(ctx)
		if err != nil {
			return 0, fmt.Errorf("%w: %w", ErrNoLeader, err)
		}
		conf := n.raft.GetConfiguration().Configuration()
		confirmed = n.heartbeats == nil || n.heartbeats.confirmed(recent, term, n.cfg.NodeID, conf)
	}
	if n.raft.CurrentTerm() != term {
		return 0, ErrNoLeader
	}
	return index, nil
}

// verifyLeader has a majority confirm that this node leads. The goroutine that appends entries also answers it.
func (n *Node) verifyLeader(ctx context.Context) error {
	if h := n.heartbeats; h != nil {
		h.asking.Add(1)
		defer h.asking.Add(-1)
		h.asked.advance(0)
	}
	_, err := n.await(ctx, nil, func(time.Duration) hraft.Future { return n.raft.VerifyLeader() })
	return err
}

// committed returns an index up to which all entries are committed. If possible, it is the index of the last entry
// that reaches the state machine.
func (n *Node) committed() uint64 {
	index := n.raft.CommitIndex()
	if last := n.logs.command.Load(); last > 0 {
		return min(index, last)
	}
	return index // earlier entries are in the checkpoint, or do not reach the state machine
}

// waitReached waits until every entry up to index has taken effect on this node.
func (n *Node) waitReached(ctx context.Context, index uint64) error {
	for risen := n.fsm.applied.advanced(); !n.reached(index); risen = n.fsm.applied.advanced() {
		select {
		case <-risen:
		case <-time.After(reachedEvery):
		case <-n.closing:
			return fmt.Errorf("read index: %w", ErrClosed)
		case <-ctx.Done():
			return fmt.Errorf("read index: %w", ctx.Err())
		}
	}
	return nil
}

// reached reports whether the state machine has applied every entry up to index that reaches it. Other entries advance
// the commit index without a call of Apply.
func (n *Node) reached(index uint64) bool {
	applied := n.fsm.applied.index.Load()
	return applied >= index || n.raft.CommitIndex() >= index && applied >= min(index, n.logs.command.Load())
}

func (n *Node) waitApplied(ctx context.Context, index uint64) error {
	err := n.fsm.applied.wait(ctx, index, n.closing)
	if errors.Is(err, errRejecting) {
		err = ErrClosed
	}
	if err != nil {
		return fmt.Errorf("read index: %w", err)
	}
	return nil
}
