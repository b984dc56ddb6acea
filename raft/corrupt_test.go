package raft_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
	"skerry.dev/skerry/test/rounds"
)

// files returns the content of the files of the log, by name.
func (h home) files(tb testing.TB) map[string][]byte {
	tb.Helper()
	found, err := os.ReadDir(h.cfg.Dir)
	if err != nil {
		tb.Fatal(err)
	}
	all := map[string][]byte{}
	for _, f := range found {
		if !f.IsDir() && f.Name() != "lock" {
			all[f.Name()] = readFile(tb, filepath.Join(h.cfg.Dir, f.Name()))
		}
	}
	return all
}

func (h home) overwrite(tb testing.TB, name string, at int, b []byte) {
	tb.Helper()
	segment{path: filepath.Join(h.cfg.Dir, name)}.write(tb, at, b)
}

// flip changes one bit of a command in the log.
func (h home) flip(tb testing.TB, command string) {
	tb.Helper()
	for name, b := range h.files(tb) {
		if at := bytes.Index(b, []byte(command)); at >= 0 {
			h.overwrite(tb, name, at, []byte{b[at] ^ 1})
			return
		}
	}
	tb.Fatalf("%s is not in the log", command)
}

// corrupt flips a bit in a file of the log, or replaces a block by zeros or by its older content.
func (h home) corrupt(tb testing.TB, r *rand.Rand, older map[string][]byte) (name, fault string) {
	tb.Helper()
	files := h.files(tb)
	name = slices.Sorted(maps.Keys(files))[r.IntN(len(files))]
	b := files[name]
	at := r.IntN(len(b))
	for tries := 1000; b[at] == 0 && tries > 0; tries-- {
		at = r.IntN(len(b))
	}
	size := []int{512, 4096}[r.IntN(2)]
	start := at / size * size
	block := make([]byte, min(size, len(b)-start))
	switch fault = []string{"bit", "bit", "zeros", "stale block"}[r.IntN(4)]; fault {
	case "bit":
		start = min(at+r.IntN(4), len(b)-1)
		block = []byte{b[start] ^ 1<<r.IntN(8)}
	case "stale block":
		copy(block, older[name][min(start, len(older[name])):])
	}
	h.overwrite(tb, name, start, block)
	return name, fmt.Sprintf("%s at %d of %s", fault, start, name)
}

func proposeRange(tb testing.TB, n *raft.Node, from, to int) {
	tb.Helper()
	for i := from; i < to; i++ {
		propose(tb, n, string(sized(i, 300)))
	}
}

// The model is the ledger before the fault. A node must have all of it, or halt with a part of it. It may halt only if
// a segment was hit, and a checkpoint lacked some commands.
func TestNoFaultOfAFileLosesACommandSilently(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		stopped := newHome(t)
		stopped.cfg.SegmentSize, stopped.cfg.SnapshotBytes = 8<<10, 1<<30
		stopped.cfg.Election = time.Minute // fewer timers
		stopped.cfg.Log = slog.New(slog.DiscardHandler)
		n, _ := stopped.ready(t)
		proposeRange(t, n, 0, 30)
		closeNode(t, n)
		older := stopped.files(t)
		n, l := stopped.ready(t)
		proposeRange(t, n, 30, 55)
		killed, want := stopped.image(t), l.entries()
		closeNode(t, n)

		halts := 0
		for seed := range rounds.Of[uint64](45, 180) {
			r := rand.New(rand.NewPCG(seed, 0))
			state := []string{"stopped", "killed", "running"}[seed%3]
			h := map[string]home{"stopped": stopped, "killed": killed, "running": killed}[state].image(t)
			if state == "running" {
				n, l = h.ready(t)
			}
			name, fault := h.corrupt(t, r, older)
			fault = fmt.Sprintf("seed %d, %s, %s", seed, state, fault)
			before := h.files(t)
			if state != "running" {
				n, l = h.start(t)
			}
			<-time.After(70 * time.Second) // until the first verification
			if err := n.Damage(); err != nil {
				halts++
				if state != "killed" || !strings.HasSuffix(name, ".wal") {
					t.Fatalf("%s: %v", fault, err)
				}
				wantHalted(t, n, l, want)
				closeNode(t, n)
				if !maps.EqualFunc(before, h.files(t), bytes.Equal) {
					t.Fatalf("%s: the halted node has changed its files", fault)
				}
				continue
			}
			vote := h.files(t)["vote"]
			if err := raft.CheckLog(h.cfg.Dir); err != nil || !bytes.Equal(vote[:4096], vote[4096:]) {
				t.Fatalf("%s: not repaired: %v", fault, err)
			}
			if !maps.Equal(l.entries(), want) {
				t.Fatalf("%s: %d commands, want %d", fault, len(l.entries()), len(want))
			}
			propose(t, n, "next")
			h = h.image(t)
			closeNode(t, n)
			l = openLedger(t, filepath.Join(h.dir, "db"))
			if _, err := raft.Replay(h.cfg, l); err != nil || len(l.entries()) != len(want)+1 {
				t.Fatalf("%s: %d commands after the next crash: %v", fault, len(l.entries()), err)
			}
		}
		if halts == 0 {
			t.Error("no fault has hit an entry after the checkpoint")
		}
	})
}

func wantHalted(t *testing.T, n *raft.Node, l *ledger, acknowledged map[string]uint64) {
	t.Helper()
	_, proposed := n.Propose(soon(t), []byte("refused"))
	for _, err := range []error{n.Damage(), n.Status().Err, proposed, n.ReadIndex(soon(t)), n.VerifyLog()} {
		if !errors.Is(err, raft.ErrDamaged) {
			t.Errorf("error %v, want ErrDamaged", err)
		}
	}
	for command, index := range l.entries() {
		if acknowledged[command] != index {
			t.Errorf("entry %d has a command that was not proposed", index)
		}
	}
}

func TestCorruptLastAppendIsNotTakenForATornOne(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h := newHome(t)
		n, l := h.ready(t)
		propose(t, n, "earlier")
		propose(t, n, "the last one")
		h = h.image(t)
		h.flip(t, "the last one")
		halted, left := h.start(t)
		wantHalted(t, halted, left, l.entries())
		if !left.has("earlier") {
			t.Error("the intact entries are not replayed")
		}
	})
}

func TestStoppedNodeNeedsNoEntryOfItsLastElection(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h, commands := written(t)
		election := lastSegment(t, h)
		n, _ := h.ready(t)
		closeNode(t, n)
		election.write(t, election.end+8, []byte("junk"))
		goesOn(t, h, commands)
	})
}

// After a repair from a peer, the state machine is ahead of the log. The large command seals its segment.
func TestCorruptEndOfALogBeforeTheCheckpointIsNoLoss(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h := newHome(t)
		h.cfg.SegmentSize = 4096
		n, _ := h.ready(t)
		last := string(sized(1, 5000))
		propose(t, n, last)
		<-time.After(time.Millisecond) // raft-wal begins the next segment
		older := h.image(t)
		propose(t, n, "only in the checkpoint")
		if _, err := n.Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
		closeNode(t, n)
		h.cfg.Dir = older.cfg.Dir
		h.flip(t, last)
		n, l := h.start(t)
		if err := n.Damage(); err != nil || !l.has("only in the checkpoint") {
			t.Fatalf("the node has halted, or lost a command: %v", err)
		}
		propose(t, n, "later")
	})
}

func TestLostVoteHaltsPermanently(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h, commands := written(t)
		h.overwrite(t, "vote", 0, make([]byte, 8192))
		n, l := h.start(t)
		wantHalted(t, n, l, l.entries())
		if len(l.entries()) != len(commands) {
			t.Errorf("%d commands, want %d", len(l.entries()), len(commands))
		}
		closeNode(t, n)
		index, position := l.Durable()
		for _, err := range []error{n.Damage(), raft.Adopt(h.cfg, position), raft.DiscardLog(h.cfg, position, index)} {
			if !errors.Is(err, raft.ErrVoteLost) {
				t.Errorf("error %v, want ErrVoteLost", err)
			}
		}
	})
}

func TestARunningNodeRecreatesItsVoteFile(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h, _ := written(t)
		n, _ := h.start(t)
		<-time.After(10 * time.Second) // for the election
		want := h.files(t)["vote"]
		if err := os.Remove(filepath.Join(h.cfg.Dir, "vote")); err != nil {
			t.Fatal(err)
		}
		if err := n.VerifyLog(); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("verification without a vote file: %v", err)
		}
		<-time.After(10 * time.Second)
		closeNode(t, n)
		if !bytes.Equal(h.files(t)["vote"], want) {
			t.Error("the vote file was not restored")
		}
		n, _ = h.start(t)
		if err := n.VerifyLog(); err != nil {
			t.Errorf("after a restart: %v", err)
		}
		closeNode(t, n)
	})
}

// A badBlock fails the reads of the second block of one file.
type badBlock struct {
	*os.File
	bad os.FileInfo
}

func (f badBlock) ReadAt(b []byte, at int64) (int, error) {
	if info, err := f.Stat(); err == nil && os.SameFile(info, f.bad) && at < 8192 && at+int64(len(b)) > 4096 {
		return 0, syscall.EIO
	}
	return f.File.ReadAt(b, at)
}

// failReads gives the last segment a bad block, until the result is set.
func (h *home) failReads(t *testing.T) (healed *atomic.Bool) {
	t.Helper()
	bad, err := os.Stat(lastSegment(t, *h).path)
	if err != nil {
		t.Fatal(err)
	}
	healed = new(atomic.Bool)
	h.cfg.InjectFaults(func(f *os.File) io.ReaderAt {
		if healed.Load() {
			return f
		}
		return badBlock{f, bad}
	})
	return healed
}

func TestReadErrorAtTheStartDiscardsNothing(t *testing.T) {
	for _, commands := range []int{15, 40} { // the bad block has the end of the log, or its middle
		inFakeTime(t, func(t *testing.T) {
			h := newHome(t)
			n, l := h.ready(t)
			proposeRange(t, n, 0, commands)
			h = h.image(t)
			h.overwrite(t, "agreed", 0, []byte("torn"))
			healed := h.failReads(t)
			halted, left := h.start(t)
			wantHalted(t, halted, left, l.entries())
			<-time.After(time.Minute)
			if halted.Restartable() {
				t.Error("restartable during the read errors")
			}
			healed.Store(true)
			eventually(t, "the node is restartable", halted.Restartable)
			closeNode(t, halted)
			goesOn(t, h, slices.Collect(maps.Keys(l.entries())))
		})
	}
}

func TestLastingReadErrorIsReportedAndThenRepaired(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h, _ := written(t)
		healed := h.failReads(t)
		healed.Store(true)
		h.cfg.Election = time.Minute // fewer timers
		n, _ := h.ready(t)
		proposeRange(t, n, 0, 40)
		<-time.After(time.Hour)
		healed.Store(false)
		<-time.After(23*time.Hour + 9*time.Minute)
		if err := n.LogWarning(); !errors.Is(err, syscall.EIO) || n.Status().FirstIndex != 1 {
			t.Errorf("after the daily verification: %v, %+v", err, n.Status())
		}
		<-time.After(4 * time.Minute)
		if err := errors.Join(n.LogWarning(), n.VerifyLog()); err != nil || n.Status().FirstIndex == 1 {
			t.Errorf("after ten minutes: %v, %+v", err, n.Status())
		}
		if !n.LogRepairedWithin(time.Hour) || n.LogRepairedWithin(0) {
			t.Error("the time of the repair is not recorded")
		}
		propose(t, n, "next")
	})
}

// A rewrite writes the new segment, then the list, and then deletes the old segment.
func TestInterruptedRewriteIsRepeated(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h := newHome(t)
		n, _ := h.ready(t)
		propose(t, n, "in the checkpoint")
		closeNode(t, n)
		n, _ = h.ready(t)
		propose(t, n, "only in the log")
		h = h.image(t)
		h.flip(t, "in the checkpoint")
		done := h.image(t)
		if _, err := raft.Replay(done.cfg, openLedger(t, filepath.Join(done.dir, "db"))); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{filepath.Base(lastSegment(t, done).path), "wal-meta.db"} {
			copyFile(t, filepath.Join(done.cfg.Dir, name), filepath.Join(h.cfg.Dir, name))
			goesOn(t, h.image(t), []string{"in the checkpoint", "only in the log"})
		}
	})
}

func TestRetainedLogContinuesAnOlderState(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h := cutting(t)
		var floor atomic.Uint64
		h.cfg.Retain = floor.Load
		n, l := h.ready(t)
		propose(t, n, "first")
		oldIndex, tooOld := l.Position()
		proposeRange(t, n, 0, 60)
		index, position := l.Position()
		floor.Store(index)
		proposeRange(t, n, 60, 120)
		<-time.After(time.Second)
		size, err := n.BytesAfter(index)
		if first := n.Status().FirstIndex; err != nil || first != index+1 || size != int64(60*len(sized(99, 300))) {
			t.Errorf("the log begins with %d, and has %d bytes after %d: %v", first, size, index, err)
		}
		_, err = n.BytesAfter(oldIndex)
		closeNode(t, n)
		for _, err := range []error{err, raft.Continues(h.cfg, tooOld), raft.Adopt(h.cfg, tooOld)} {
			if !errors.Is(err, raft.ErrBehind) {
				t.Errorf("error %v, want ErrBehind", err)
			}
		}
		if err := raft.Continues(h.cfg, position); err != nil {
			t.Error(err)
		}
		for _, foreign := range [][]byte{raft.MovedTo(t, position, index+1, 9), raft.MovedTo(t, position, 999, 2)} {
			if err := raft.Continues(h.cfg, foreign); !errors.Is(err, raft.ErrMismatch) {
				t.Errorf("foreign position: %v", err)
			}
		}
	})
}
