package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"
)

// retryEvery is how long a request without a leader waits before it tries again, if no change of the leader is seen. A
// leader that failed to transfer its leadership keeps it without such a change.
const retryEvery = 50 * time.Millisecond

// Propose sends a command to the leader, waits until it is committed and applied, and returns the result of the state
// machine. The command is then durable and also applied on this node. So reads of this node see its effect, and reads
// of other nodes do after a later ReadIndex. The caller must not change command any more.
//
// If there is no leader, Propose waits up to Config.LeaderWait. If the disk is full, it returns at once. The command
// had no effect if the error is ErrNoLeader, ErrTooLarge, or the error of a context that had ended before the call.
// With ErrOutcomeUnknown, ErrFull, ErrStopped and ErrClosed, the command may have taken effect.
func (n *Node) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if err := n.checkSize(command); err != nil {
		return nil, err
	}
	defer since(n.proposals, time.Now())
	answer, err := n.propose(ctx, command)
	if err != nil {
		return nil, fmt.Errorf("propose: %w", err)
	}
	return answer, nil
}

// ProposeHere is [Node.Propose] for a command that another node forwards. It never forwards the command again. It also
// returns the index at which the command took effect. If this node does not lead, it returns ErrNoLeader. The command
// then had no effect and may be sent to another node.
func (n *Node) ProposeHere(ctx context.Context, from string, command []byte) (
	index uint64, answer []byte, err error,
) {
	if err := n.checkSize(command); err != nil {
		return 0, nil, err
	}
	if n.gate.has(closed) || n.raft.State() != hraft.Leader {
		return 0, nil, fmt.Errorf("propose here: %w", ErrNoLeader)
	}
	defer since(n.proposals, time.Now())
	index, answer, err = n.commitAsLeader(ctx, command)
	if errors.Is(err, ErrClosed) { // the caller's own node is not closed
		err = fmt.Errorf("%w: the leader was closed", ErrOutcomeUnknown)
	}
	if err != nil {
		return 0, nil, fmt.Errorf("propose here: %w", err)
	}
	n.heartbeats.notify(from, index)
	return index, answer, nil
}

func (n *Node) checkSize(command []byte) error {
	if len(command) > n.cfg.CommandMax {
		return fmt.Errorf("%w: %d bytes, at most %d", ErrTooLarge, len(command), n.cfg.CommandMax)
	}
	return nil
}

// propose tries to send the command until a leader takes it or the time is over. It repeats only attempts that
// certainly had no effect.
func (n *Node) propose(ctx context.Context, command []byte) ([]byte, error) {
	var patience <-chan time.Time
	for {
		_, changed := n.leader.state()
		answer, err := n.proposeOnce(ctx, command)
		if !errors.Is(err, ErrNoLeader) {
			return answer, err
		}
		if n.onlyFollows() {
			return nil, err
		}
		if patience == nil {
			patience = time.After(n.cfg.LeaderWait)
		}
		trouble, terr := n.gate.enter()
		if terr != nil {
			return nil, terr
		}
		select {
		case <-changed:
		case <-time.After(retryEvery):
		case <-trouble:
		case <-patience:
			return nil, err
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ErrNoLeader, ctx.Err())
		}
	}
}

// onlyFollows reports whether this node cannot forward requests to a leader.
func (n *Node) onlyFollows() bool { return n.cfg.Peers == nil && n.cfg.Listener != nil }

// proposeOnce sends the command to the current leader once.
func (n *Node) proposeOnce(ctx context.Context, command []byte) ([]byte, error) {
	if n.raft.State() == hraft.Leader {
		_, answer, err := n.commitAsLeader(ctx, command)
		return answer, err
	}
	trouble, err := n.gate.enter()
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	to, err := n.remoteLeader()
	if err != nil {
		return nil, err
	}
	index, answer, err := n.forward(ctx, to, command)
	if err != nil {
		return nil, err
	}
	// Reads of this node must see the command. The log does not advance while the gate rejects commands.
	switch err := n.fsm.applied.wait(ctx, index, trouble); {
	case errors.Is(err, errRejecting):
		return nil, n.troubleOr(ErrOutcomeUnknown)
	case err != nil:
		return nil, fmt.Errorf("%w: committed, but not applied on this node yet: %w", ErrOutcomeUnknown, err)
	}
	return answer, nil
}

// remoteLeader returns the leader, if it is another node that can be reached through Peers.
func (n *Node) remoteLeader() (Server, error) {
	address, id := n.raft.LeaderWithID()
	if id == "" || string(id) == n.cfg.NodeID || n.cfg.Peers == nil {
		return Server{}, ErrNoLeader
	}
	return Server{ID: string(id), Address: string(address)}, nil
}

// forward sends a command to the leader. It gives up some time after that node has lost its leadership, because
// without a network no answer may ever come.
func (n *Node) forward(ctx context.Context, to Server, command []byte) (uint64, []byte, error) {
	ctx, stop := n.whileLeads(ctx, to.ID, n.cfg.Election)
	defer stop()
	index, answer, err := n.cfg.Peers.Propose(ctx, to, command)
	switch {
	case err == nil:
		return index, answer, nil
	case errors.Is(err, ErrOutcomeUnknown):
	case errors.Is(err, ErrNoLeader), errors.Is(err, ErrTooLarge), errors.Is(err, ErrFull), errors.Is(err, ErrStopped):
	case errors.Is(err, ErrNotSent):
		err = fmt.Errorf("%w: %w", ErrNoLeader, err)
	default:
		err = fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
	return 0, nil, fmt.Errorf("ask leader %s: %w", to.ID, err)
}

// whileLeads returns a context that ends when id has not led for the time grace, as far as this node knows.
func (n *Node) whileLeads(ctx context.Context, id string, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() { // ends with ctx
		defer cancel()
		for late := (<-chan time.Time)(nil); ; {
			now, changed := n.leader.state()
			if now.Leader.ID == id {
				late = nil
			} else if late == nil {
				late = time.After(grace)
			}
			select {
			case <-changed:
			case <-late:
				return
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, cancel
}

// commitAsLeader has a command committed by hashicorp/raft. This node must be the leader.
func (n *Node) commitAsLeader(ctx context.Context, command []byte) (uint64, []byte, error) {
	if n.cfg.Stamp != nil {
		stamped, done, err := n.cfg.Stamp(ctx, command)
		if err != nil {
			return 0, nil, err
		}
		defer done()
		command = stamped
	}
	trouble, err := n.gate.enter()
	if err != nil {
		return 0, nil, err
	}
	future, err := n.await(ctx, trouble, func(timeout time.Duration) hraft.Future {
		if n.decidesAlone() {
			return n.raft.Apply(command, timeout)
		}
		return n.batches.start(command, timeout)
	})
	if errors.Is(err, errRejecting) {
		err = n.troubleOr(ErrOutcomeUnknown)
	}
	if err != nil {
		return 0, nil, err
	}
	f, ok := future.(hraft.ApplyFuture)
	if !ok {
		panic(fmt.Sprintf("raft: a command has a %T", future))
	}
	switch answer := f.Response().(type) {
	case []byte:
		return f.Index(), answer, nil
	case error: // from the state machine, which has stopped
		return 0, nil, n.troubleOr(answer)
	default:
		panic(fmt.Sprintf("raft: a command was answered with a %T", answer))
	}
}

// await starts an operation of hashicorp/raft and waits for it. It returns early if the context ends, or with
// errRejecting if trouble is closed. The goroutine is needed because a future can only be waited for by blocking. It
// ends with the future or the node.
func (n *Node) await(ctx context.Context, trouble <-chan struct{}, begin memberChangeFunc) (hraft.Future, error) {
	timeout := enqueueMax
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	}
	if err := ctx.Err(); err != nil || timeout <= 0 {
		return nil, errors.Join(err, context.DeadlineExceeded)
	}
	f := untilClosed(begin(timeout), n.closing)
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		return f, translate(err)
	case <-trouble:
		return nil, errRejecting
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", ErrOutcomeUnknown, ctx.Err())
	}
}
