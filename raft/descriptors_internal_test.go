package raft

import (
	"log/slog"
	"syscall"
	"testing"

	hraft "github.com/hashicorp/raft"
)

// exhaustDescriptors keeps this process from opening files until release. The test must not be parallel.
func exhaustDescriptors(t *testing.T) (release func()) {
	t.Helper()
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	set := func(limit syscall.Rlimit) {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
			t.Fatal(err)
		}
	}
	set(syscall.Rlimit{Max: before.Max})
	return func() { set(before) }
}

func TestTheLogOutlastsALackOfDescriptors(t *testing.T) {
	cfg := Config{NodeID: "n", Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), SegmentSize: 1 << 16}.withDefaults()
	var checkpoint uint64
	s := newLogStore(cfg, func(error) {}, func() uint64 { return checkpoint })
	must := func(what string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	store := func(i uint64) error { return s.StoreLog(&hraft.Log{Index: i, Term: 1, Data: make([]byte, 8<<10)}) }
	must("start", s.start(logCheck{dir: cfg.Dir, upTo: noLimit}))
	must("first entry", store(1))

	release := exhaustDescriptors(t)
	next := uint64(2)
	for next < 20 && store(next) == nil {
		next++
	}
	release()
	if next == 20 {
		t.Fatal("the log has needed no new segment")
	}
	must("entry in a new segment", store(next))
	must("verify", s.verify(nil))
	if store(101) == nil {
		t.Fatal("the log accepts a gap that no snapshot covers")
	}
	must("entry after a rejected one", store(next+1))

	checkpoint = 100
	release = exhaustDescriptors(t)
	err := s.DeleteRange(1, next+1)
	release()
	if err == nil {
		t.Fatal("the deletion has needed no descriptor")
	}
	must("entry after a snapshot", store(101))
	must("verify", s.verify(nil))
	must("close", s.close())
}
