package raft

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/blobstore/durable"
)

const (
	// maxBatch is how many entries raft appends, sends and applies at once.
	maxBatch = 64
	// replayBatch is how many entries are applied at once during a start.
	replayBatch = 256
	// enqueueMax limits how long a command waits until raft takes it.
	enqueueMax = 10 * time.Second
	// roomEvery is how often a node with a full disk checks for room.
	roomEvery = 250 * time.Millisecond
)

// A Node is a member of the cluster that replicates the log. All methods are safe for concurrent use.
type Node struct {
	// Immutable after Start.
	cfg            Config
	sm             StateMachine
	lock           *os.File
	vote           *voteFile
	logs           *logStore
	commits        *commitFile
	fsm            *fsm
	gate           *commandGate
	leader         *leaderTracker
	transport      hraft.Transport
	heartbeats     *heartbeatTransport // transport, or nil without a Listener
	raft           *hraft.Raft
	proposals      prometheus.Histogram
	replayed       uint64              // in the log at Start, the last entry that reaches the state machine
	conf           hraft.Configuration // last configuration in the log at Start
	alone          bool                // this node is the only voter in conf
	batches        *batcher            // commands for raft
	leaderReads    *readBatcher        // read requests that this node answers as the leader
	forwardedReads *readBatcher        // read requests that this node sends to the leader

	changed  chan struct{} // receives a value when the members change
	handed   time.Time     // when this node last tried to step down because it is not suitable; owned by autopilot
	changing chan struct{} // full until a change of members is committed; waiting for a mutex would stop fake time

	started     atomic.Bool // raft reads the log from its own goroutines
	restartable atomic.Bool
	unverified  atomic.Pointer[error] // why the last verification of the log failed
	rejected    atomic.Pointer[error] // why the last entries of the leader were rejected
	counted     byteCount

	closing   chan struct{}       // closed by Close
	down      chan struct{}       // closed by Close when raft has ended
	shutdown  func() hraft.Future // ends raft without waiting; may be repeated
	closeOnce sync.Once
	closeErr  error
	watching  sync.WaitGroup // the goroutines of watch, screen, verifyLoop and truncateAfterStart
}

// decidesAlone reports whether this node has been the only voter since it was started.
func (n *Node) decidesAlone() bool { return n.cfg.Listener == nil || n.alone && !n.logs.shared.Load() }

// troubleOr returns the current error of the gate, or err if there is none any more.
func (n *Node) troubleOr(err error) error {
	if trouble := n.gate.err(); trouble != nil {
		return trouble
	}
	return err
}

// WaitLeader waits until commands can be committed: this node leads and is ready, or it follows another leader. If
// commands are refused, it returns ErrFull, ErrStopped or ErrClosed at once. If the context ends first, it returns
// ErrNoLeader.
func (n *Node) WaitLeader(ctx context.Context) error {
	for {
		trouble, err := n.gate.enter()
		if err != nil {
			return err
		}
		now, changed := n.leader.state()
		if now.Leading || now.Leader.ID != "" && now.Leader.ID != n.cfg.NodeID {
			return nil
		}
		select {
		case <-changed:
		case <-trouble:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrNoLeader, ctx.Err())
		}
	}
}

// Close takes a checkpoint, so that the next start has little to replay, and releases all resources including the
// listener. If there are other voters, it transfers leadership first. Commands in progress return ErrClosed. Close
// does not close the state machine; the caller must do so afterwards.
func (n *Node) Close() error {
	n.closeOnce.Do(func() { n.closeErr = n.close() })
	return n.closeErr
}

func (n *Node) close() error {
	n.gate.set(closed, ErrClosed)
	close(n.closing)
	if target, ok := n.transferTarget(); ok && n.raft.State() == hraft.Leader {
		_ = n.transferTo(target).Error() // on an error, the others elect a leader anyway, only later
	}
	err := n.shutdown().Error()
	close(n.down)
	n.watching.Wait()
	if cerr := errors.Join(n.saveLogEnd(), n.fsm.checkpoint(0, 0)); cerr != nil && !errors.Is(cerr, ErrClosed) {
		// Nothing is lost, because the log has all entries.
		n.cfg.Log.Warn("cannot take the last checkpoint, the next start takes longer", "err", cerr)
	}
	return errors.Join(err, n.release())
}

// release closes everything that Start opened, in reverse order. Start also calls it if it fails.
func (n *Node) release() error {
	var errs []error
	if n.logs != nil {
		errs = append(errs, n.logs.close())
	}
	if n.commits != nil {
		errs = append(errs, n.commits.close())
	}
	if n.vote != nil {
		errs = append(errs, n.vote.close())
	}
	if n.lock != nil {
		errs = append(errs, durable.Unlock(n.lock))
	}
	return errors.Join(errs...)
}
