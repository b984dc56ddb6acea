package raft

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/blobstore/stall"
	"skerry.dev/skerry/test/crash/point"
)

// Delays between two attempts of the state machine after its disk was full.
const (
	fullWaitFirst   = 50 * time.Millisecond
	fullWaitLongest = time.Second
)

// An fsm connects hashicorp/raft with the state machine. It keeps the position, and decides what happens if an entry
// cannot be applied. It never skips an entry: raft learns that an entry is applied only after it took effect.
type fsm struct {
	sm      StateMachine
	isFull  error // Config.Full
	log     *slog.Logger
	gate    *commandGate
	closing <-chan struct{}
	applied *indexWaiter
	last    atomic.Pointer[entryID] // the entry at applied; never nil
	applies prometheus.Histogram
	agreed  *commitFile // guarded by mu
	stall   stall.Watch

	mu      sync.Mutex // guards the fields below; held during Apply, so that positions only rise
	pos     position
	encoder positionEncoder
	stored  bool  // the state machine has stored pos
	err     error // why no more entries are applied; nil if they are
}

var (
	_ hraft.BatchingFSM        = (*fsm)(nil)
	_ hraft.ConfigurationStore = (*fsm)(nil)
)

// Apply implements hraft.FSM.
func (m *fsm) Apply(entry *hraft.Log) any { return m.ApplyBatch([]*hraft.Log{entry})[0] }

// ApplyBatch implements hraft.BatchingFSM. It uses one transaction for the batch. The answer to each command is its
// result, or the error that stopped the state machine.
func (m *fsm) ApplyBatch(entries []*hraft.Log) []any {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer since(m.applies, time.Now())
	answers := make([]any, len(entries))
	last := entries[len(entries)-1]
	m.agreed.note(last.Index, last.Term) // before the effect becomes visible
	results, err := m.applyLocked(entries, m.applyWithRetry)
	if err != nil {
		m.stopLocked(err)
		for i := range answers {
			answers[i] = m.err
		}
		return answers
	}
	for i, e := range entries {
		if e.Type == hraft.LogCommand {
			answers[i], results = results[0], results[1:]
		}
	}
	m.publishLocked()
	return answers
}

// replay is ApplyBatch before raft runs. It returns false if the state machine has no room or has stopped. If there
// was no room, raft tries again later.
func (m *fsm) replay(entries []*hraft.Log) bool {
	if len(entries) == 0 {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	_, err := m.applyLocked(entries, m.sm.Apply)
	if err != nil {
		if m.isFull == nil || !errors.Is(err, m.isFull) {
			m.stopLocked(err)
		}
		return false
	}
	m.publishLocked()
	return true
}

// publishLocked shows the position to other goroutines.
func (m *fsm) publishLocked() {
	m.last.Store(&entryID{m.pos.index, m.pos.term})
	m.applied.advance(m.pos.index)
}

// An applyFunc is StateMachine.Apply or a function with the same contract.
type applyFunc func(indexes []uint64, commands [][]byte, position []byte) ([][]byte, error)

// applyLocked passes the commands in entries to the state machine, with the position after the last entry. If there
// are no commands, only the position in memory changes. The log still has the configuration until a checkpoint stores
// it.
func (m *fsm) applyLocked(entries []*hraft.Log, apply applyFunc) ([][]byte, error) {
	if m.err != nil {
		return nil, m.err
	}
	pos := m.pos
	indexes := make([]uint64, 0, len(entries))
	commands := make([][]byte, 0, len(entries))
	for _, e := range entries {
		if e.Type == hraft.LogCommand {
			indexes = append(indexes, e.Index)
			commands = append(commands, e.Data)
		} else { // a configuration; no other type reaches the fsm
			pos.conf = hraft.DecodeConfiguration(e.Data)
			pos.confIndex = e.Index
		}
		pos.index, pos.term = e.Index, e.Term
	}
	if len(commands) == 0 {
		m.pos, m.stored = pos, false
		return nil, nil
	}
	results, err := apply(indexes, commands, m.encoder.encode(pos))
	if err != nil {
		return nil, err
	}
	if len(results) != len(commands) {
		return nil, fmt.Errorf("state machine returned %d results for %d commands", len(results), len(commands))
	}
	m.pos, m.stored = pos, true
	return results, nil
}

// applyWithRetry repeats Apply while the state machine returns Config.Full.
func (m *fsm) applyWithRetry(indexes []uint64, commands [][]byte, pos []byte) ([][]byte, error) {
	for wait := fullWaitFirst; ; wait = min(2*wait, fullWaitLongest) {
		results, err := m.applyWatched(indexes, commands, pos)
		if err == nil || m.isFull == nil || !errors.Is(err, m.isFull) {
			if m.gate.set(machineFull, nil) && err == nil {
				m.log.Info("disk of the state machine has room again", "index", indexes[0])
			}
			return results, err
		}
		if m.gate.set(machineFull, err) {
			m.log.Error("disk of the state machine is full, rejecting commands", "index", indexes[0], "err", err)
		}
		select {
		case <-time.After(wait):
		case <-m.closing:
			return nil, ErrClosed
		}
	}
}

// stopLocked stops applying entries until the next start. Waiting callers get the error. Later entries stay in the
// log, and the next start tries again.
func (m *fsm) stopLocked(err error) {
	if m.err != nil {
		return
	}
	m.err = err
	if errors.Is(err, ErrClosed) {
		return
	}
	m.gate.set(stopped, err)
	m.log.Error("state machine stopped, serving only reads", "index", m.pos.index, "err", err)
}

// StoreConfiguration implements hraft.ConfigurationStore. It does nothing, but raft passes configurations to
// ApplyBatch only if this method exists.
func (m *fsm) StoreConfiguration(uint64, hraft.Configuration) {}

// Snapshot implements hraft.FSM. It copies nothing; see checkpointSnapshot.
func (m *fsm) Snapshot() (hraft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err != nil {
		return nil, m.err
	}
	return checkpointSnapshot{m}, nil
}

// Restore implements hraft.FSM. It replaces the state with a snapshot of another node, which has been received
// completely.
func (m *fsm) Restore(r io.ReadCloser) error {
	if w, ok := r.(hraft.ReadCloserWrapper); ok {
		r = w.WrappedReadCloser()
	}
	in, ok := r.(*snapshotFile)
	if !ok {
		return fmt.Errorf("restore from a %T", r)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err != nil {
		return m.err
	}
	if err := m.sm.Install(in.Name()); err != nil {
		return fmt.Errorf("install snapshot: %w", err)
	}
	point.At("snapshot.installed")
	_, b := m.sm.Position()
	pos, err := decodePosition(b)
	if err != nil {
		m.stopLocked(err) // the old state is gone, and the new one cannot be used
		return err
	}
	m.pos, m.stored = pos, true
	m.publishLocked()
	m.agreed.note(pos.index, pos.term)
	m.log.Info("installed snapshot", "index", pos.index, "term", pos.term)
	return nil
}

// checkpoint makes all applied entries durable, together with the position. raft reports that the position is at least
// index, because some entries advance the log without reaching the state machine.
func (m *fsm) checkpoint(index, term uint64) error {
	m.mu.Lock()
	if m.err != nil {
		defer m.mu.Unlock()
		return m.err
	}
	if index > m.pos.index {
		m.pos.index = index
		m.pos.term = term
		m.stored = false
	}
	if m.stored {
		m.mu.Unlock() // entries can be applied meanwhile
		return m.sm.Checkpoint(0, nil)
	}
	defer m.mu.Unlock()
	if err := m.sm.Checkpoint(m.pos.index, m.pos.encode()); err != nil {
		return err
	}
	m.stored = true
	return nil
}

// A checkpointSnapshot represents the state machine as a snapshot for hashicorp/raft.
type checkpointSnapshot struct{ m *fsm }

// Persist implements hraft.FSMSnapshot. After it returns, raft truncates its log. A crash before that leaves a log
// that begins earlier than needed. A crash after it leaves a log that begins at the entry after the checkpoint, or
// before.
func (c checkpointSnapshot) Persist(to hraft.SnapshotSink) error {
	s, ok := to.(*snapshotSink)
	if !ok {
		return fmt.Errorf("persist to a %T", to)
	}
	if err := c.m.checkpoint(s.meta.Index, s.meta.Term); err != nil {
		return fmt.Errorf("checkpoint: %w", err)
	}
	point.At("snapshot.persisted")
	return nil
}

// Release implements hraft.FSMSnapshot.
func (checkpointSnapshot) Release() {}
