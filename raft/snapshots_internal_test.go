package raft

import (
	"io"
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
