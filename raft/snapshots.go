package raft

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/blobstore/writeback"
)

// checkpointID is the id of the only snapshot of this node: the current state machine.
const checkpointID = "checkpoint"

// A snapshotStore presents the state machine to hashicorp/raft as its only snapshot. It also keeps a file for each
// snapshot from another node until it is installed.
type snapshotStore struct {
	sm  StateMachine
	dir string
}

var _ hraft.SnapshotStore = (*snapshotStore)(nil)

// openSnapshots deletes the directory for received snapshots. Its files were received before a crash, and the sender
// sends them again. The next snapshot creates the directory, so that a start needs no room on the disk.
func openSnapshots(sm StateMachine, dir string) (*snapshotStore, error) {
	if err := os.RemoveAll(dir); err != nil {
		return nil, fmt.Errorf("clear received snapshots: %w", err)
	}
	return &snapshotStore{sm: sm, dir: dir}, nil
}

// List implements hraft.SnapshotStore. At start, raft continues after this position. The position need not be durable:
// raft truncates its log only after it took a snapshot itself, and that is a checkpoint.
func (s *snapshotStore) List() ([]*hraft.SnapshotMeta, error) {
	_, b := s.sm.Position()
	if b == nil {
		return nil, nil
	}
	pos, err := decodePosition(b)
	if err != nil {
		return nil, err
	}
	return []*hraft.SnapshotMeta{pos.snapshotMeta(checkpointID, 0)}, nil
}

// Create implements hraft.SnapshotStore.
func (s *snapshotStore) Create(v hraft.SnapshotVersion, index, term uint64, c hraft.Configuration,
	confIndex uint64, _ hraft.Transport,
) (hraft.SnapshotSink, error) {
	pos := position{index: index, term: term, conf: c, confIndex: confIndex}
	meta := pos.snapshotMeta(fmt.Sprintf("in-%d-%d.db", term, index), 0)
	meta.Version = v
	return &snapshotSink{meta: meta, path: filepath.Join(s.dir, meta.ID)}, nil
}

// Open implements hraft.SnapshotStore. It is called to send a copy to a follower, and by Restore to find the received
// file.
func (s *snapshotStore) Open(id string) (*hraft.SnapshotMeta, io.ReadCloser, error) {
	if id == checkpointID {
		return s.copy()
	}
	f, err := os.Open(filepath.Join(s.dir, filepath.Base(id)))
	if err != nil {
		return nil, nil, err
	}
	st, err := f.Stat()
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return &hraft.SnapshotMeta{Version: hraft.SnapshotVersionMax, ID: id, Size: st.Size()}, &snapshotFile{f}, nil
}

// copy streams the state machine. Position and content come from the same transaction, so that they always match.
func (s *snapshotStore) copy() (*hraft.SnapshotMeta, io.ReadCloser, error) {
	snap, err := s.sm.Snapshot()
	if err != nil {
		return nil, nil, fmt.Errorf("open snapshot: %w", err)
	}
	pos, err := decodePosition(snap.Position)
	if err != nil {
		return nil, nil, errors.Join(err, snap.Close())
	}
	r, w := io.Pipe()
	// The goroutine ends when everything is read or the reader is closed.
	go func() {
		// The empty write waits for the first read. WriteTo scans the entire state, and raft opens a copy for each attempt
		// to reach a follower that is down.
		_, err := w.Write(nil)
		if err == nil {
			_, err = snap.WriteTo(w)
		}
		_ = w.CloseWithError(errors.Join(err, snap.Close()))
	}()
	return pos.snapshotMeta(checkpointID, snap.Size), r, nil
}

// A snapshotFile is the file of a snapshot from another node.
type snapshotFile struct{ *os.File }

// A snapshotSink receives a snapshot from another node. For a snapshot of this node, nothing is written to it.
type snapshotSink struct {
	meta *hraft.SnapshotMeta
	path string
	f    *os.File
	w    snapshotWriter // of f
}

// A snapshotWriter has the methods of a [writeback.Writer].
type snapshotWriter interface {
	io.Writer
	Finish() error
}

// ID implements hraft.SnapshotSink.
func (s *snapshotSink) ID() string { return s.meta.ID }

// Write implements hraft.SnapshotSink.
func (s *snapshotSink) Write(p []byte) (int, error) {
	if s.f == nil {
		if err := os.MkdirAll(filepath.Dir(s.path), 0o700); err != nil {
			return 0, err
		}
		f, err := os.OpenFile(s.path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
		if err != nil {
			return 0, err
		}
		s.f, s.w = f, writeback.NewWriter(f)
	}
	return s.w.Write(p)
}

// Close implements hraft.SnapshotSink. It makes the file durable before the state machine gets it.
func (s *snapshotSink) Close() error {
	if s.f == nil {
		return nil
	}
	f := s.f
	s.f = nil
	err := errors.Join(s.w.Finish(), f.Sync())
	return errors.Join(err, f.Close(), durable.SyncDir(filepath.Dir(s.path)))
}

// Cancel implements hraft.SnapshotSink.
func (s *snapshotSink) Cancel() error {
	if s.f == nil {
		return nil
	}
	f := s.f
	s.f = nil
	return errors.Join(f.Close(), os.Remove(s.path))
}
