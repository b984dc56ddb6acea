package raft

import (
	"errors"
	"fmt"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/blobstore/durable"
)

// Start opens the log and starts the node. The state machine must be at its last checkpoint; see StateMachine.Durable.
// Before Start returns, it replays the log from there. If this node is the only voter, it replays all entries.
// Otherwise it replays those that are known to be committed; the rest follows when a leader confirms them. Call
// WaitLeader before the first command, and ReadIndex before the first read.
//
// Start returns ErrInUse if another process uses the directory. It returns ErrMismatch if log and state machine do not
// belong together, and ErrDamaged if the log or the vote is damaged.
func Start(cfg Config, sm StateMachine) (_ *Node, err error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	n := &Node{
		cfg: cfg.withDefaults(), sm: sm,
		gate: newGate(), leader: newLeader(), proposals: newProposals(),
		closing: make(chan struct{}), down: make(chan struct{}),
		changed: make(chan struct{}, 1), changing: make(chan struct{}, 1),
	}
	n.leaderReads, n.forwardedReads = &readBatcher{ask: n.confirm}, &readBatcher{ask: n.ask}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("start raft: %w", err), n.release())
		}
	}()
	if err := n.openDir(); err != nil {
		return nil, err
	}
	at, err := n.reconcile()
	if err != nil {
		return nil, err
	}
	if err := n.bootstrap(at); err != nil {
		return nil, err
	}
	n.fsm = n.newFSM(at)
	if err := n.replay(at); err != nil {
		return nil, err
	}
	if err := n.loadState(at); err != nil {
		return nil, err
	}
	if err := n.loadDiverged(); err != nil {
		return nil, err
	}
	if err := n.run(); err != nil {
		return nil, err
	}
	return n, nil
}

// openDir opens the files in the directory.
func (n *Node) openDir() (err error) {
	if err := durable.MkdirAll(n.cfg.Dir, 0o700); err != nil {
		return fmt.Errorf("create log directory: %w", err)
	}
	if n.lock, err = lockDir(n.cfg.Dir); err != nil {
		return err
	}
	if n.vote, err = openVote(n.cfg.Dir); err != nil {
		return err
	}
	n.commits = newCommitFile(n.cfg)
	n.logs, err = openLog(n.cfg, n.noteLogFull)
	return err
}

// noteLogFull records that the log cannot be written, or with nil that it can be written again.
func (n *Node) noteLogFull(cause error) {
	switch news := n.gate.set(logFull, cause); {
	case news && cause != nil:
		n.cfg.Log.Error("cannot write log, refusing commands", "err", cause)
	case news:
		n.cfg.Log.Info("log can be written again")
	}
}

// voteFailed records that the vote cannot be written, or with nil that it was written again. After an error it waits
// until the next attempt is due. It returns false if the node is closed.
func (n *Node) voteFailed(cause error) bool {
	switch news := n.gate.set(voteLost, cause); {
	case cause == nil:
		n.cfg.Log.Info("vote can be written again")
		return true
	case news:
		n.cfg.Log.Error("cannot write vote, refusing commands", "err", cause)
	}
	select {
	case <-time.After(roomEvery):
		return true
	case <-n.closing:
		return false
	}
}

// reconcile checks that log and state machine match, and returns the position of the state machine. It repairs only
// what an interrupted installation of a snapshot leaves: a log that ends before the snapshot, or contradicts it. All
// entries of such a log were superseded by the snapshot or never committed. Any other mismatch was caused from
// outside, and is an error.
func (n *Node) reconcile() (at position, err error) {
	if _, b := n.sm.Durable(); b != nil {
		if at, err = decodePosition(b); err != nil {
			return at, err
		}
	}
	first, err := n.logs.FirstIndex()
	if err != nil {
		return at, fmt.Errorf("read log: %w", err)
	}
	last, err := n.logs.LastIndex()
	if err != nil {
		return at, fmt.Errorf("read log: %w", err)
	}
	highest := at.term
	var e hraft.Log
	if last > 0 {
		if err := n.logs.GetLog(last, &e); err != nil {
			return at, fmt.Errorf("read entry %d: %w", last, err)
		}
		highest = max(highest, e.Term)
	}
	switch {
	case last == 0 && at.index == 0 && n.vote.term() > 1 && !n.cfg.Join:
		return at, fmt.Errorf("%w: %s was at term %d, but the log is missing; restore a backup",
			ErrMismatch, n.cfg.Dir, n.vote.term())
	case n.vote.term() < highest:
		return at, fmt.Errorf("%w: %s was at term %d, but its file \"vote\" is at %d; check whether it was replaced",
			ErrMismatch, n.cfg.Dir, highest, n.vote.term())
	case first > at.index+1:
		return at, fmt.Errorf("%w: the log in %s begins with entry %d, but the state machine ends with %d",
			ErrMismatch, n.cfg.Dir, first, at.index)
	case last > 0 && last < at.index:
		return at, n.logs.DeleteRange(first, last)
	case last > 0 && first <= at.index:
		if err := n.logs.GetLog(at.index, &e); err != nil {
			return at, fmt.Errorf("read entry %d: %w", at.index, err)
		}
		if e.Term != at.term {
			return at, n.logs.DeleteRange(first, last)
		}
	}
	return at, nil
}

// bootstrap turns an empty directory into a cluster of one: the first entry names the voter. A crash before that
// leaves a directory that is still empty.
func (n *Node) bootstrap(at position) error {
	last, err := n.logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	if n.cfg.Join || last > 0 || at.index > 0 || n.vote.term() > 1 {
		return nil
	}
	if err := n.vote.SetUint64(keyTerm(), 1); err != nil {
		return err
	}
	err = n.logs.StoreLog(&hraft.Log{
		Index: 1, Term: 1, Type: hraft.LogConfiguration,
		Data:       hraft.EncodeConfiguration(n.soleConfiguration()),
		AppendedAt: time.Now(),
	})
	if err != nil {
		return fmt.Errorf("create cluster: %w", err)
	}
	return nil
}

// soleConfiguration returns a configuration in which this node is the only voter.
func (n *Node) soleConfiguration() hraft.Configuration {
	return hraft.Configuration{Servers: []hraft.Server{{
		Suffrage: hraft.Voter,
		ID:       hraft.ServerID(n.cfg.NodeID),
		Address:  hraft.ServerAddress(n.cfg.Address),
	}}}
}

// loadState determines whether this node is the only voter, and which index reads have to wait for.
func (n *Node) loadState(at position) error {
	n.alone = soleVoter(n.conf, n.cfg.NodeID)
	if n.cfg.Listener == nil && len(n.conf.Servers) > 0 && !n.alone {
		return fmt.Errorf("%w: the log in %s belongs to %v, but this node is %q and has no connection to others",
			ErrMismatch, n.cfg.Dir, n.conf.Servers, n.cfg.NodeID)
	}
	if err := n.logs.findCommand(at.index + 1); err != nil {
		return err
	}
	n.replayed = n.logs.command.Load()
	return nil
}

// run starts raft and the goroutine of watch.
func (n *Node) run() error {
	snapshots, err := openSnapshots(n.sm, n.cfg.SnapshotDir)
	if err != nil {
		return err
	}
	logs := hraft.LogStore(n.logs)
	if n.cfg.Listener != nil {
		n.logs.tail = newWatermark(n.logs.last)
		// The cache serves followers, which mostly read the newest entries.
		if logs, err = hraft.NewLogCache(maxBatch, n.logs); err != nil {
			return err
		}
	}
	n.vote.failed = n.voteFailed
	n.logs.stall.Changed = n.refuseWhileStalled(logStalled, errLogStalled)
	n.fsm.stall.Changed = n.refuseWhileStalled(applyStalled, errApplyStalled)
	n.batches = &batcher{apply: func(command []byte, timeout time.Duration) hraft.ApplyFuture {
		return untilClosed(n.raft.Apply(command, timeout), n.closing)
	}}
	n.transport = n.newTransport()
	n.raft, err = hraft.NewRaft(n.raftConfig(), n.fsm, logs, n.vote, snapshots, n.transport)
	if err != nil {
		if t, ok := n.transport.(hraft.WithClose); ok {
			err = errors.Join(err, t.Close())
		}
		return err
	}
	n.shutdown = sync.OnceValue(n.raft.Shutdown)
	if n.Diverged() {
		n.shutdown()
	}
	if n.heartbeats != nil {
		raft := running(n.raft)
		n.heartbeats.raft.Store(&raft)
		n.watching.Go(n.screen)
	}
	changes := make(chan hraft.Observation, 1) // one is enough, because watch reads the current state after each value
	n.raft.RegisterObserver(hraft.NewObserver(changes, false, func(o *hraft.Observation) bool {
		switch o.Data.(type) {
		case hraft.LeaderObservation, hraft.RaftState:
			return true
		}
		return false
	}))
	n.watching.Add(1)
	go n.watch(changes, n.autopilot)
	n.campaign()
	return nil
}

// raftConfig returns the configuration for hashicorp/raft.
func (n *Node) raftConfig() *hraft.Config {
	c := hraft.DefaultConfig()
	c.LocalID = hraft.ServerID(n.cfg.NodeID)
	c.Logger = &logger{log: n.cfg.Log, name: "raft"}
	// A node that has heard of no leader for the time Election asks the other nodes first whether they have one
	// (pre-vote, which stays on). Then it asks for their votes. It notices the loss after one to three times Election,
	// because hashicorp/raft checks at random intervals.
	//
	// With 500 ms, a command through another node is acknowledged 0.97 s (median), 1.28 s (90 %) or 1.49 s (longest of
	// 60) after the leader vanished. This was measured by BenchmarkFailover with three nodes on two busy cores and one
	// disk.
	//
	// A leader that reaches no majority for the time Election steps down. Reads are always confirmed, so a leader that
	// does not know yet that it was replaced does no harm.
	c.HeartbeatTimeout, c.ElectionTimeout = n.cfg.Election, n.cfg.Election
	c.LeaderLeaseTimeout = n.cfg.Election
	if n.cfg.Witness { // a witness lets other nodes be elected first
		c.HeartbeatTimeout, c.ElectionTimeout = 2*n.cfg.Election, 2*n.cfg.Election
	}
	c.CommitTimeout = time.Millisecond // see commitnotify.go
	c.MaxAppendEntries, c.BatchApplyCh = maxBatch, true
	c.SnapshotInterval, c.SnapshotThreshold = n.cfg.SnapshotInterval, n.cfg.SnapshotThreshold
	c.TrailingLogs = n.cfg.TrailingLogs
	c.NoSnapshotRestoreOnStart = true // the state machine is at its checkpoint already
	c.NoLegacyTelemetry = true
	c.ShutdownOnRemove = false
	return c
}
