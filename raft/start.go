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
// belong together. Start repairs corruption that loses nothing. After a loss it returns a halted node, see
// [Node.Damage], or ErrDamaged if the state machine would be empty.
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
	n.leaderReads = &readBatcher{ask: n.confirm}
	n.forwardedReads = &readBatcher{ask: n.ask}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("start raft: %w", err), n.release())
		}
	}()
	at, err := n.open(readNeeded)
	if errors.Is(err, ErrDamaged) {
		err = n.openHalted(at, err)
	}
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
	n.saveOwner()
	if err := n.run(); err != nil {
		return nil, err
	}
	return n, nil
}

// A verifyScope is how much of the log is verified when it is opened.
type verifyScope int

const (
	readNeeded verifyScope = iota // the segments from the checkpoint on
	readAll
)

// open opens vote and log, and returns the position of the state machine, also with ErrDamaged.
func (n *Node) open(verify verifyScope) (at position, err error) {
	if at, err = n.durablePosition(); err != nil {
		return at, err
	}
	n.logs = newLogStore(n.cfg, n.noteLogFull, func() uint64 {
		now, _ := n.durablePosition() // 0 protects all entries
		return now.index
	})
	if err := n.openDir(); err != nil {
		return at, err
	}
	check := n.startCheck(at)
	check.quick = verify == readNeeded
	if err := n.logs.start(check); err != nil {
		return at, err
	}
	return at, n.reconcile(at)
}

// startCheck returns the check of a log that is not open.
func (n *Node) startCheck(at position) logCheck {
	check := logCheck{dir: n.cfg.Dir, checkpoint: at.index, upTo: noLimit, quick: true, faults: n.cfg.faults}
	if end := n.knownEnd(); end > at.index {
		check.reach = end
	}
	return check
}

// openDir locks the directory and opens the vote.
func (n *Node) openDir() (err error) {
	if err := durable.MkdirAll(n.cfg.Dir, 0o700); err != nil {
		return fmt.Errorf("create log directory: %w", err)
	}
	if n.lock, err = lockDir(n.cfg.Dir); err != nil {
		return err
	}
	n.commits = newCommitFile(n.cfg)
	if n.vote, err = openVote(n.cfg.Dir); err != nil {
		n.vote = &voteFile{} // for a halted node
	}
	return err
}

// noteLogFull records that the log cannot be written, or with nil that it can be written again.
func (n *Node) noteLogFull(cause error) {
	switch news := n.gate.set(logFull, cause); {
	case news && cause != nil:
		n.cfg.Log.Error("cannot write log, rejecting commands", "err", cause)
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
		n.cfg.Log.Error("cannot write vote, rejecting commands", "err", cause)
	}
	return n.pause(roomEvery)
}

// reconcile checks that vote, log and state machine match. It repairs only what an interrupted installation of a
// snapshot leaves: a log that ends before the snapshot, or contradicts it. All entries of such a log were superseded by
// the snapshot or never committed. Any other mismatch was caused from outside, and is an error.
func (n *Node) reconcile(at position) error {
	first, err := n.logs.FirstIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	var last entryID
	if n.logs.last > 0 {
		if last, err = n.logs.entryID(n.logs.last); err != nil {
			return err
		}
	}
	switch term := n.vote.term(); {
	case last.index == 0 && at.index == 0 && term > 1 && !n.cfg.Join:
		return fmt.Errorf("%w: %s was at term %d, but the log is missing; restore a backup", ErrMismatch, n.cfg.Dir, term)
	case term < last.term, term == 0 && at.term > 0:
		return fmt.Errorf("%w: it is missing, or older than term %d", ErrVoteLost, max(at.term, last.term))
	case term < at.term:
		return fmt.Errorf("%w: %s was at term %d, but its file \"vote\" is at %d; check whether it was replaced",
			ErrMismatch, n.cfg.Dir, at.term, term)
	case last.index == 0 || first > at.index:
		return nil
	case last.index >= at.index:
		if have, err := n.logs.entryID(at.index); err != nil || have.term == at.term {
			return err
		}
	}
	return n.logs.DeleteRange(first, last.index)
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
	if n.cfg.Listener == nil && len(n.conf.Servers) > 0 && !n.alone && n.Damage() == nil {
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
	logs := hraft.LogStore(guardedLog{n.logs, n})
	if n.cfg.Listener != nil {
		n.logs.tail = newWatermark(n.logs.last)
		// The cache serves followers, which mostly read the newest entries.
		if logs, err = hraft.NewLogCache(maxBatch, logs); err != nil {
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
	if err := n.newRaft(logs, snapshots); err != nil {
		if t, ok := n.transport.(hraft.WithClose); ok {
			err = errors.Join(err, t.Close())
		}
		return err
	}
	n.shutdown = sync.OnceValue(n.raft.Shutdown)
	if n.Halted() != nil {
		n.shutdown()
	}
	if n.heartbeats != nil {
		raft := raftState(n.raft)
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
	n.watching.Go(n.verifyLoop)
	if n.Halted() == nil {
		if n.truncationOverdue() {
			n.watching.Go(n.truncateAfterStart)
		}
		n.campaign()
	}
	return nil
}

// newRaft starts hashicorp/raft, which panics if it cannot read an entry.
func (n *Node) newRaft(logs hraft.LogStore, snapshots hraft.SnapshotStore) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("read log: %v", r)
		}
	}()
	cfg := n.raftConfig()
	vote := hraft.StableStore(n.vote)
	if n.Damage() != nil { // raft must neither write nor campaign before it is shut down
		vote = hraft.NewInmemStore()
		cfg.HeartbeatTimeout = time.Hour
		cfg.ElectionTimeout = time.Hour
	}
	transport := n.transport
	if n.heartbeats != nil {
		transport = termsTransport{n.heartbeats, n}
	}
	n.raft, err = hraft.NewRaft(cfg, n.fsm, logs, vote, snapshots, transport)
	n.started.Store(true)
	return err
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
	c.HeartbeatTimeout = n.cfg.Election
	c.ElectionTimeout = n.cfg.Election
	c.LeaderLeaseTimeout = n.cfg.Election
	if n.cfg.Witness { // a witness lets other nodes be elected first
		c.HeartbeatTimeout = 2 * n.cfg.Election
		c.ElectionTimeout = 2 * n.cfg.Election
	}
	c.CommitTimeout = time.Millisecond // see commitnotify.go
	c.MaxAppendEntries = maxBatch
	c.BatchApplyCh = true
	c.SnapshotInterval = n.cfg.SnapshotInterval
	c.SnapshotThreshold = n.cfg.SnapshotThreshold
	c.TrailingLogs = max(n.cfg.TrailingLogs, 1) // lastUnneeded applies the default
	c.NoSnapshotRestoreOnStart = true           // the state machine is at its checkpoint already
	c.NoLegacyTelemetry = true
	c.ShutdownOnRemove = false
	return c
}
