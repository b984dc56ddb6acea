package cluster

import (
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config/datadir"
)

func TestOnlyACommonIndexDecidesAComparison(t *testing.T) {
	var c checksumComparison
	for _, poll := range []struct {
		name                string
		applied, index, sum uint64
		differs             bool
	}{
		{"equal", 20, 20, 20, false},
		{"older release", 20, 0, 0, false},
		{"too far behind", 20, 5, 99, false},
		{"ahead", 20, 30, 30, false},
		{"ahead and different", 30, 40, 99, false},
		{"reached", 40, 50, 99, true},
		{"no checksum", 40, 0, 0, true},
		{"behind and equal again", 60, 55, 55, false},
	} {
		totalAt := func(index uint64) (uint64, bool) { return min(index, poll.applied), index >= 10 }
		c = c.next(peer.Total{Index: poll.index, Sum: poll.sum}, poll.applied, totalAt)
		if c.differs != poll.differs {
			t.Errorf("%s: differs is %v", poll.name, c.differs)
		}
	}
}

func TestAReadOnlyNodeDoesNotDifferFromPeersThatHaveGoneOn(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	data := t.TempDir()
	if err := os.Mkdir(filepath.Join(data, datadir.Raft), 0o700); err != nil {
		t.Fatal(err)
	}
	dir, err := datadir.Copy(data, syscall.ENOSPC, log)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = dir.Close() }()
	c := &Cluster{Dir: dir, Log: log}
	if err := c.openDB(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.db.Close() }()

	// Entry 1 is a command on the peer. Here it is the entry that has made this node standalone.
	own, _ := c.db.TotalAt(1)
	if new(checksumComparison).next(peer.Total{Index: 1, Sum: own + 1}, 1, c.totalAt).differs {
		t.Error("the node reports a difference")
	}
}
