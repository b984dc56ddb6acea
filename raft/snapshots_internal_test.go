package raft

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
)

// A snapshotSpy records what happens to its snapshot.
type snapshotSpy struct {
	StateMachine
	written, closed bool
}

func (s *snapshotSpy) Snapshot() (*Snapshot, error) {
	return &Snapshot{Position: position{index: 1, term: 1}.encode(), WriterTo: s, Closer: s}, nil
}

func (s *snapshotSpy) WriteTo(w io.Writer) (int64, error) {
	s.written = true
	n, err := io.WriteString(w, "state")
	return int64(n), err
}

func (s *snapshotSpy) Close() error {
	s.closed = true
	return nil
}

func TestASnapshotIsWrittenOnlyIfItIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, read := range []bool{false, true} {
			spy := new(snapshotSpy)
			_, r, err := (&snapshotStore{sm: spy}).Open(checkpointID)
			if err != nil {
				t.Fatal(err)
			}
			if read {
				if b, err := io.ReadAll(r); err != nil || string(b) != "state" {
					t.Errorf("read %q: %v", b, err)
				}
			}
			_ = r.Close()
			synctest.Wait()
			if spy.written != read || !spy.closed {
				t.Errorf("read %v: written %v, closed %v", read, spy.written, spy.closed)
			}
		}
	})
}

// A losingWriter accepts all bytes, and reports at the end that the disk has lost some.
type losingWriter struct{ io.Writer }

func (losingWriter) Finish() error { return syscall.EIO }

func receiveSnapshot(t *testing.T) *snapshotSink {
	t.Helper()
	sink := &snapshotSink{path: filepath.Join(t.TempDir(), "in.db")}
	if _, err := io.WriteString(sink, "state"); err != nil {
		t.Fatal(err)
	}
	return sink
}

// The kernel reports a write error once, so the sync after the writeback succeeds (I1).
func TestASnapshotWithLostBytesIsRejected(t *testing.T) {
	sink := receiveSnapshot(t)
	sink.w = losingWriter{sink.w}

	if err := sink.Close(); !errors.Is(err, syscall.EIO) {
		t.Errorf("close: %v, want the error of the writeback", err)
	}
}

func TestASnapshotWhoseSyncFailsIsRejected(t *testing.T) {
	sink := receiveSnapshot(t)
	defer sink.f.Close()

	r, w, err := os.Pipe() // a pipe can be closed, but not synced
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	sink.f = w

	if err := sink.Close(); !errors.Is(err, syscall.EINVAL) {
		t.Errorf("close: %v, want the error of the sync", err)
	}
}
