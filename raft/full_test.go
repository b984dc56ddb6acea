package raft_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
)

// sized is a command of so many bytes.
func sized(i, bytes int) []byte {
	return fmt.Appendf(nil, "%0*d", bytes, i)
}

func readFile(tb testing.TB, path string) []byte {
	tb.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func TestFullStateMachineIsOfferedTheEntryAgain(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		n, l := newHome(t).ready(t)
		l.setFail(fmt.Errorf("apply: %w", errDiskFull))
		if _, err := n.Propose(soon(t), []byte("a")); !errors.Is(err, raft.ErrFull) {
			t.Errorf("propose: %v", err)
		}
		if _, err := n.Propose(soon(t), []byte("b")); !errors.Is(err, raft.ErrFull) {
			t.Errorf("propose: %v", err)
		}
		if err := n.ReadIndex(soon(t)); err != nil {
			t.Errorf("read: %v", err)
		}
		l.setFail(nil)
		eventually(t, "the entry in the log is applied", func() bool { return l.has("a") })
		eventually(t, "commands are taken", func() bool {
			_, err := n.Propose(soon(t), []byte("c"))
			return err == nil
		})
		if l.has("b") {
			t.Error("a command that never reached the log was applied")
		}
	})
}

// TestReadsWaitForAReplayThatFoundNoRoom: they would miss what was acknowledged.
func TestReadsWaitForAReplayThatFoundNoRoom(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h, commands := written(t)
		l := openLedger(t, filepath.Join(h.dir, "db"))
		l.setFail(errDiskFull)
		n := h.startOn(t, l)
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		if err := n.ReadIndex(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("read: %v", err)
		}
		l.setFail(nil)
		if err := n.ReadIndex(soon(t)); err != nil {
			t.Fatal(err)
		}
		for _, c := range commands {
			if !l.has(c) {
				t.Errorf("%s is missing", c)
			}
		}
	})
}

func TestFullStateMachineDoesNotHoldUpClose(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h := newHome(t)
		n, l := h.ready(t)
		l.setFail(errDiskFull)
		if _, err := n.Propose(soon(t), []byte("a")); !errors.Is(err, raft.ErrFull) {
			t.Errorf("propose: %v", err)
		}
		closeNode(t, n)
		n, l = h.start(t)
		if err := n.ReadIndex(soon(t)); err != nil {
			t.Fatal(err)
		}
		if !l.has("a") {
			t.Error("the entry is lost")
		}
	})
}

func TestRefusedEntryStopsTheMachineAndIsKept(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h := newHome(t)
		n, l := h.ready(t)
		propose(t, n, "a")
		broken := errors.New("page is damaged")
		l.setFail(broken)
		for _, c := range []string{"b", "c"} {
			_, err := n.Propose(soon(t), []byte(c))
			if !errors.Is(err, raft.ErrStopped) || !errors.Is(err, broken) {
				t.Errorf("propose %s: %v", c, err)
			}
		}
		l.setFail(nil) // too late: it must not go on behind a gap
		if _, err := n.Propose(soon(t), []byte("d")); !errors.Is(err, raft.ErrStopped) {
			t.Errorf("propose d: %v", err)
		}
		if err := n.ReadIndex(soon(t)); err != nil {
			t.Errorf("read: %v", err)
		}
		if len(l.entries()) != 1 {
			t.Errorf("applied %v", l.entries())
		}
		closeNode(t, n)
		n, l = h.ready(t)
		propose(t, n, "e")
		if !l.has("a") || !l.has("b") || l.has("d") {
			t.Errorf("after the restart: %v", l.entries())
		}
	})
}

// TestNothingIsAppliedBehindARefusedEntry has commands on their way when the
// state machine refuses one, and then none any more.
func TestNothingIsAppliedBehindARefusedEntry(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		n, l := newHome(t).ready(t)
		arrived := l.hold(errors.New("page is damaged"))
		refused := func(i int) {
			if _, err := n.Propose(soon(t), fmt.Append(nil, i)); !errors.Is(err, raft.ErrStopped) {
				t.Errorf("propose %d: %v", i, err)
			}
		}
		var work sync.WaitGroup
		work.Go(func() { refused(0) })
		release := <-arrived
		before := n.Status().LastIndex
		for i := range 20 {
			work.Go(func() { refused(i + 1) })
		}
		eventually(t, "the others are in the log", func() bool { return n.Status().LastIndex == before+20 })
		close(release)
		work.Wait()
		if err := n.Drain(); err != nil { // behind all of them
			t.Fatal(err)
		}
		if len(l.entries()) != 0 {
			t.Errorf("applied %v", l.entries())
		}
	})
}

func TestProposeEndsWithItsContext(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		n, l := newHome(t).ready(t)
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if _, err := n.Propose(ctx, []byte("a")); !errors.Is(err, context.Canceled) {
			t.Errorf("cancelled: %v", err)
		}
		ctx, cancel = context.WithTimeout(context.Background(), -1)
		defer cancel()
		if _, err := n.Propose(ctx, []byte("b")); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("too late: %v", err)
		}
		if len(l.entries()) != 0 {
			t.Errorf("applied %v", l.entries())
		}
	})
}

func TestTooLargeCommandIsRefused(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h := newHome(t)
		h.cfg.CommandMax = 10
		n, _ := h.ready(t)
		propose(t, n, "0123456789")
		if _, err := n.Propose(soon(t), []byte("0123456789a")); !errors.Is(err, raft.ErrTooLarge) {
			t.Errorf("propose: %v", err)
		}
	})
}
