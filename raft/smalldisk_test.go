//go:build system

package raft_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
)

// smallDisk gives the log of a home a disk of its own.
func smallDisk(tb testing.TB, h home, size string) {
	tb.Helper()
	if err := os.MkdirAll(h.cfg.Dir, 0o700); err != nil {
		tb.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", h.cfg.Dir, "tmpfs", 0, "size="+size); err != nil {
		tb.Fatalf("mount a small tmpfs (this test needs to be root): %v", err)
	}
	tb.Cleanup(func() {
		if err := syscall.Unmount(h.cfg.Dir, syscall.MNT_DETACH); err != nil {
			tb.Error(err)
		}
	})
}

// fill takes all the room that is left in dir.
func fill(tb testing.TB, dir string) (path string) {
	tb.Helper()
	path = filepath.Join(dir, "balloon")
	f, err := os.Create(path)
	if err != nil {
		tb.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	for chunk := make([]byte, 1<<20); len(chunk) > 0; {
		if _, err := f.Write(chunk); err != nil {
			chunk = chunk[:len(chunk)/2]
		}
	}
	return path
}

// untilFull proposes until the log is full, and returns what was acknowledged.
func untilFull(tb testing.TB, n *raft.Node, bytes int) (acknowledged [][]byte) {
	tb.Helper()
	for i := range 100_000 {
		begin := time.Now()
		_, err := n.Propose(soon(tb), sized(i, bytes))
		if errors.Is(err, raft.ErrFull) {
			if took := time.Since(begin); took > 5*time.Second {
				tb.Errorf("refused after %v", took)
			}
			return acknowledged
		}
		if err != nil {
			tb.Fatal(err)
		}
		acknowledged = append(acknowledged, sized(i, bytes))
	}
	tb.Fatal("never full")
	return nil
}

func TestFullLogRefusesFastAndRecoversByItself(t *testing.T) {
	h := newHome(t)
	h.cfg.Election = time.Hour // it is not an election that helps
	smallDisk(t, h, "6m")
	n, l := h.ready(t)
	balloon := fill(t, h.cfg.Dir)
	acknowledged := untilFull(t, n, 32<<10)

	for range 3 { // and goes on to refuse
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		if _, err := n.Propose(ctx, []byte("refused")); !errors.Is(err, raft.ErrFull) {
			t.Errorf("propose: %v", err)
		}
		if err := n.WaitLeader(ctx); !errors.Is(err, raft.ErrFull) {
			t.Errorf("wait for a leader: %v", err)
		}
		if err := n.ReadIndex(ctx); err != nil {
			t.Errorf("read: %v", err)
		}
		cancel()
	}
	if err := os.Remove(balloon); err != nil {
		t.Fatal(err)
	}
	eventually(t, "commands are taken again", func() bool {
		_, err := n.Propose(soon(t), []byte("again"))
		return err == nil
	})
	propose(t, n, "and again")
	for _, c := range acknowledged {
		if !l.has(string(c)) {
			t.Errorf("%.8s is missing", c)
		}
	}
	closeNode(t, n)
	n, l = h.ready(t)
	propose(t, n, "after a restart")
	for _, c := range append(acknowledged, []byte("and again")) {
		if !l.has(string(c)) {
			t.Errorf("%.8s is missing after the restart", c)
		}
	}
}

// TestFullDiskDoesNotKeepANodeFromStarting starts one on a disk without a byte,
// where nobody can be elected, after a crash: its reads must see what was
// acknowledged after the checkpoint.
func TestFullDiskDoesNotKeepANodeFromStarting(t *testing.T) {
	h := newHome(t)
	smallDisk(t, h, "6m")
	n, l := h.ready(t)
	propose(t, n, "first")
	if err := l.Checkpoint(0, nil); err != nil {
		t.Fatal(err)
	}
	checkpoint := readFile(t, l.path)
	balloon := fill(t, h.cfg.Dir)
	var acknowledged [][]byte
	full := false
	for bytes := 32 << 10; !full; bytes = max(bytes/8, 1) {
		acknowledged = append(acknowledged, untilFull(t, n, bytes)...)
		closeNode(t, n)
		if err := os.WriteFile(l.path, checkpoint, 0o600); err != nil { // a crash instead
			t.Fatal(err)
		}
		n, l = h.start(t)
		full = errors.Is(n.WaitLeader(soon(t)), raft.ErrFull)
	}
	if err := n.ReadIndex(soon(t)); err != nil {
		t.Fatal(err)
	}
	for _, c := range acknowledged {
		if !l.has(string(c)) {
			t.Errorf("%.8s of %d bytes is missing", c, len(c))
		}
	}
	if err := os.Remove(balloon); err != nil {
		t.Fatal(err)
	}
	eventually(t, "commands are taken", func() bool {
		_, err := n.Propose(soon(t), []byte("again"))
		return err == nil
	})
}

func TestStatusOfAFullLogSaysSo(t *testing.T) {
	h := newHome(t)
	smallDisk(t, h, "8m")
	n, _ := h.ready(t)
	fill(t, h.cfg.Dir)
	untilFull(t, n, 64<<10)
	if err := n.Status().Err; !errors.Is(err, raft.ErrFull) {
		t.Errorf("status: %v, want ErrFull", err)
	}
}
