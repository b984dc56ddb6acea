package raft

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/blobstore/stall"
	"skerry.dev/skerry/test/crash/point"
)

// A logStore is the raft log on this disk: a write-ahead log with one sync per append. It recovers after the disk was
// full.
//
// After a failed append, parts of it may be on the disk. Or the last segment is sealed and the next one was never
// created. So the store cuts off what the failed append may have left, opens the log a second time, and continues with
// the new one. Reads continue all the time.
type logStore struct {
	// Immutable once raft runs.
	dir         string
	node        string // Config.NodeID
	segmentSize int
	log         *logger
	grown       chan struct{} // receives a value when enough bytes were appended to truncate the log
	grownBytes  int64
	full        func(error) // called with the cause when the disk is full, and with nil when it is not any more
	meta        segmentList // shared by all instances of wal
	appends     prometheus.Histogram
	stall       stall.Watch // of the appends, and of the main loop that makes them

	command atomic.Uint64                // index of the last entry that reaches the state machine
	shared  atomic.Bool                  // a configuration with other voters was appended since the log was opened
	tail    *watermark                   // index of the last entry; nil without a Listener
	newest  atomic.Pointer[[]*hraft.Log] // the entries of the last append; never changed

	reading sync.RWMutex // guards wal; locked for writing only while wal is replaced
	wal     *wal.WAL

	writing sync.Mutex // serialises appends, truncations and reopening; guards the fields below
	last    uint64     // index of the last successfully appended entry
	bytes   int64      // appended since the log was truncated, or since grown received a value
	broken  bool       // an append failed; reopen the log before the next one
}

var (
	_ hraft.LogStore          = (*logStore)(nil)
	_ hraft.MonotonicLogStore = (*logStore)(nil)
)

// A segmentList is the list of segments of raft-wal. It ignores Close, because raft-wal would close the list with each
// log that uses it.
type segmentList struct{ *metadb.BoltMetaDB }

// CommitState implements types.MetaStore. A crash before it, after an append that sealed a segment, leaves a sealed
// segment without a successor; see repairTail.
func (l segmentList) CommitState(s types.PersistentState) error {
	point.At("raft.before-rotate")
	return l.BoltMetaDB.CommitState(s)
}

// Close implements types.MetaStore. It does nothing; logStore.close closes the list.
func (segmentList) Close() error { return nil }

// openLog opens the log in dir, or creates it.
func openLog(cfg Config, full func(error)) (*logStore, error) {
	dir := cfg.Dir
	s := &logStore{
		dir: dir, node: cfg.NodeID, segmentSize: cfg.SegmentSize, log: &logger{log: cfg.Log, name: "wal"},
		grown: make(chan struct{}, 1), grownBytes: cfg.SnapshotBytes, full: full,
		meta: segmentList{&metadb.BoltMetaDB{}}, appends: newAppends(),
	}
	w, err := s.open(allOf)
	if err != nil {
		_ = s.meta.BoltMetaDB.Close()
		return nil, fmt.Errorf("open log in %s: %w", dir, err)
	}
	s.wal = w
	if s.last, err = w.LastIndex(); err != nil {
		return nil, errors.Join(fmt.Errorf("open log in %s: %w", dir, err), s.close())
	}
	return s, nil
}

// open opens the log, without the entries after upTo. Another instance may be open already. raft-wal syncs the
// directory entry of a segment only at its first append, and not when it finds the segment after a crash. So open
// syncs it before anything relies on the segment.
func (s *logStore) open(upTo uint64) (*wal.WAL, error) {
	if err := repairTail(s.dir, s.meta, upTo); err != nil {
		return nil, err
	}
	w, err := s.openOver(s.meta)
	if err != nil {
		return nil, err
	}
	if err := durable.SyncDir(s.dir); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

func (s *logStore) openOver(meta types.MetaStore) (*wal.WAL, error) {
	return wal.Open(s.dir,
		wal.WithMetaStore(meta),
		wal.WithSegmentFiler(segment.NewFiler(s.dir, segments{fs.New(), int64(s.segmentSize)})),
		wal.WithSegmentSize(s.segmentSize),
		wal.WithLogger(s.log))
}

// reopenLocked replaces a log with a failed append. It returns an error if there is no room to continue.
func (s *logStore) reopenLocked() error {
	if err := room(s.dir, roomMin); err != nil {
		return err
	}
	// Entries of the failed append that did reach the disk were never acknowledged. raft reuses their indexes, so they
	// must be removed.
	w, err := s.open(s.last)
	if err != nil {
		return fmt.Errorf("reopen log: %w", err)
	}
	s.reading.Lock() // wait for the last read of the old log
	old := s.wal
	s.wal = w
	s.reading.Unlock()
	s.broken = false
	return old.Close()
}

// recover repairs the log after a failed append, and reports the result to s.full.
func (s *logStore) recover() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.recoverLocked()
}

func (s *logStore) recoverLocked() error {
	if !s.broken {
		return nil
	}
	if err := s.reopenLocked(); err != nil {
		if isUnwritable(err) {
			s.full(err)
		}
		return err
	}
	s.full(nil)
	return nil
}

// StoreLogs implements hraft.LogStore. If it returns nil, the entries are durable. If it returns an error, they are
// not in the log.
func (s *logStore) StoreLogs(entries []*hraft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	defer since(s.appends, time.Now())
	s.stall.Begin()
	defer s.stall.End()
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.recoverLocked(); err != nil {
		return err
	}
	err := s.wal.StoreLogs(entries)
	if err != nil {
		// Try once more with a reopened log. The disk may have been full only at the moment when the next segment was
		// created.
		s.broken = true
		if rerr := s.recoverLocked(); rerr != nil {
			return fmt.Errorf("append to log: %w", errors.Join(err, rerr))
		}
		if err := s.wal.StoreLogs(entries); err != nil {
			s.broken = true
			if isUnwritable(err) {
				s.full(err)
			}
			return fmt.Errorf("append to log: %w", err)
		}
	}
	point.At("raft.appended")
	s.appendedLocked(entries)
	return nil
}

// appendedLocked updates what the node needs to know about the log.
func (s *logStore) appendedLocked(entries []*hraft.Log) {
	for _, e := range entries {
		s.last = e.Index
		s.bytes += int64(len(e.Data))
		if e.Type == hraft.LogConfiguration && !soleVoter(hraft.DecodeConfiguration(e.Data), s.node) {
			s.shared.Store(true) // before any other node learns of the configuration
		}
		if reachesMachine(e.Type) {
			s.command.Store(e.Index)
		}
	}
	if s.tail != nil {
		s.newest.Store(&entries)
		s.tail.reach(s.last)
	}
	if s.bytes < s.grownBytes {
		return
	}
	s.bytes = 0
	select {
	case s.grown <- struct{}{}:
	default: // the last value was not received yet
	}
}

// StoreLog implements hraft.LogStore.
func (s *logStore) StoreLog(entry *hraft.Log) error { return s.StoreLogs([]*hraft.Log{entry}) }

// DeleteRange implements hraft.LogStore. A prefix is deleted only after a checkpoint has made it superfluous. A crash
// before the deletion leaves a longer log, which does no harm.
func (s *logStore) DeleteRange(first, last uint64) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.recoverLocked(); err != nil {
		return err
	}
	point.At("raft.before-truncate")
	if err := s.wal.DeleteRange(first, last); err != nil {
		s.broken = true
		return fmt.Errorf("truncate log: %w", err)
	}
	point.At("raft.truncated")
	s.bytes = 0
	var err error
	if s.last, err = s.wal.LastIndex(); err != nil {
		return fmt.Errorf("truncate log: %w", err)
	}
	return s.findCommand(1)
}

// findCommand searches backwards, from the end to the index from, for the last entry that reaches the state machine.
func (s *logStore) findCommand(from uint64) error {
	first, err := s.FirstIndex()
	if err != nil {
		return err
	}
	i, err := s.LastIndex()
	if err != nil {
		return err
	}
	var e hraft.Log
	for ; i > 0 && i >= max(from, first); i-- {
		if err := s.GetLog(i, &e); err != nil {
			return fmt.Errorf("read entry %d: %w", i, err)
		}
		if reachesMachine(e.Type) {
			s.command.Store(i)
			return nil
		}
	}
	s.command.Store(0)
	return nil
}

// reachesMachine reports whether raft passes entries of this type to the fsm.
func reachesMachine(t hraft.LogType) bool {
	return t == hraft.LogCommand || t == hraft.LogConfiguration
}

// FirstIndex implements hraft.LogStore.
func (s *logStore) FirstIndex() (uint64, error) {
	s.reading.RLock()
	defer s.reading.RUnlock()
	return s.wal.FirstIndex()
}

// LastIndex implements hraft.LogStore.
func (s *logStore) LastIndex() (uint64, error) {
	s.reading.RLock()
	defer s.reading.RUnlock()
	return s.wal.LastIndex()
}

// GetLog implements hraft.LogStore.
func (s *logStore) GetLog(index uint64, entry *hraft.Log) error {
	s.reading.RLock()
	defer s.reading.RUnlock()
	err := s.wal.GetLog(index, entry)
	if errors.Is(err, wal.ErrNotFound) {
		return hraft.ErrLogNotFound
	}
	return err
}

// IsMonotonic implements hraft.MonotonicLogStore. It returns true, because the log has no gaps.
func (s *logStore) IsMonotonic() bool { return true }

func (s *logStore) close() error {
	return errors.Join(s.wal.Close(), s.meta.BoltMetaDB.Close())
}
