package history_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/blobstore"
)

// withRegistry runs a test in fake time, with a registry that has marked a new bucket.
func withRegistry(t *testing.T, test func(*world, *machine)) {
	synctest.Test(t, func(t *testing.T) {
		w, m := newWorld(t, 1)
		m.wantApproval("in a new bucket", nil)
		test(w, m)
	})
}

func (m *machine) wantApproval(when string, want error) {
	m.w.Helper()
	if err := m.approve(); !errors.Is(err, want) {
		m.w.Errorf("%s: got %v, want %v", when, err, want)
	}
}

func TestDeletionsWaitAfterACrashButNotAfterAStop(t *testing.T) {
	withRegistry(t, func(w *world, m *machine) {
		m.stop()
		m.start()
		m.wantApproval("after a stop", nil)
		m.crash()
		m.start()
		m.wantApproval("after a crash", history.ErrWaiting)
		m.stop()
		m.start()
		m.wantApproval("after a stop during the wait", history.ErrWaiting)
		w.settle()
		m.wantApproval("after the wait", nil)
	})
}

func TestAnIdleRegistryWritesNothing(t *testing.T) {
	withRegistry(t, func(w *world, m *machine) {
		entries := len(m.log)
		w.marks = append(w.marks, "notes.txt")
		w.settle()
		m.wantApproval("beside an object that is no mark", nil)
		if w.puts != 1 || len(m.log) != entries {
			w.Errorf("%d marks and %d new entries, want 1 and 0", w.puts, len(m.log)-entries)
		}
	})
}

func TestAMachineThatIsRevertedWithItsMemoryDeletesNothing(t *testing.T) {
	withRegistry(t, func(w *world, m *machine) {
		reverted := m.cloneWithMemory()
		m.push()
		m.stop()
		w.settle()
		reverted.push()
		reverted.wantApproval("beyond the index of the lost push", history.ErrForked)
	})
}

func TestAFullBucketCanBeEmptiedExceptByACopy(t *testing.T) {
	for _, putError := range []error{blobstore.ErrFull, blobstore.ErrRefused, blobstore.ErrUnavailable} {
		withRegistry(t, func(w *world, m *machine) {
			clone := w.add(m.disk)
			m.push()
			m.check()
			w.putError = putError
			m.push()
			m.wantApproval("in the same run", nil)
			m.stop()
			m.start()
			m.wantApproval("after a start", history.ErrWaiting)
			clone.start()
			w.settle()
			m.wantApproval("after the wait", nil)
			clone.wantApproval("the copy", history.ErrForked)
		})
	}
}

func TestWritesThatTimeOutDelayOnlyTheFirstBatch(t *testing.T) {
	withRegistry(t, func(w *world, m *machine) {
		w.putError, w.putDelay = blobstore.ErrUnavailable, 15*time.Second
		begun := time.Now()
		for range 10 {
			m.push()
			m.wantApproval("a batch", nil)
		}
		if took := time.Since(begun); took != w.putDelay {
			w.Errorf("10 batches wait for %v", took)
		}
		w.putError = nil
		if m.check(); !m.marked.continues(m.log) {
			w.Error("the bucket has room again, but gets no mark")
		}
	})
}

func TestABucketThatRejectsDeletionsGetsFewMarks(t *testing.T) {
	withRegistry(t, func(w *world, m *machine) {
		w.removeError = blobstore.ErrRefused
		for range 2 * history.MarksMax {
			m.push()
			m.check()
		}
		if len(w.marks) != history.MarksMax {
			w.Errorf("%d marks", len(w.marks))
		}
	})
}

func TestALeaderThatWasDeposedRaisesNoAlarm(t *testing.T) {
	withRegistry(t, func(w *world, m *machine) {
		successor := w.add(m.disk)
		successor.start()
		successor.check()
		m.recorder.Confirm = func(context.Context) error {
			m.disk, m.first = successor.clone(), 0
			return nil
		}
		m.wantApproval("the former leader", history.ErrFollower)
		if m.guard.Forked() || w.puts != 2 {
			w.Errorf("forked: %t, with the marks %v", m.guard.Forked(), w.marks)
		}
	})
}

func TestAHistoryContainsTheRunsThatItHasDropped(t *testing.T) {
	withRegistry(t, func(w *world, m *machine) {
		early := m.history()
		for i := range history.RunsMax {
			m.elect()
			m.secrets["history/run/"+history.Run{First: m.first, Term: m.term, ID: fmt.Sprint(i)}.String()] = nil
		}
		m.start()
		if h := m.history(); len(h.Runs) != history.RunsMax || !h.Contains(early) {
			w.Errorf("%d runs; the first is contained: %t", len(h.Runs), h.Contains(early))
		}
	})
}
