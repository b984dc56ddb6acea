package raft_test

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
)

// recover makes a closed member the only one of its cluster.
func (m *member) recover(tb testing.TB) {
	tb.Helper()
	if err := raft.Recover(m.cfg, openLedger(tb, filepath.Join(m.dir, "db"))); err != nil {
		tb.Fatal(err)
	}
}

func TestOneOfThreeGoesOnAlone(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		mesh := newMesh()
		members := mesh.three(t)
		for i := range 50 { // cut logs, snapshots
			propose(t, members[0].node, string(sized(i, 100)))
		}
		propose(t, members[0].node, "last")
		one := members[2]
		eventually(t, "it has everything", func() bool { return one.ledger.has("last") })
		for _, m := range members {
			closeNode(t, m.node)
		}
		one.restart(t)
		if err := one.node.ReadIndex(within(t, time.Second)); !errors.Is(err, raft.ErrNoLeader) {
			t.Errorf("read without a quorum: %v", err)
		}
		closeNode(t, one.node)
		one.recover(t)
		one.recover(t) // a crash, and once more
		one.restart(t)
		mesh.moved(one)
		propose(t, one.node, "alone")
		if !one.ledger.has("last") || !one.ledger.has(string(sized(0, 100))) {
			t.Error("something is lost")
		}
		if all := one.node.Members(); len(all) != 1 || !all[0].Voter {
			t.Errorf("members %+v", all)
		}
		fresh := mesh.member(t, "n4.d4", true)
		grow(t, one, fresh)
		propose(t, fresh.node, "two again")
		if !fresh.ledger.has("last") {
			t.Error("the new one misses the past")
		}
		closeNode(t, one.node)
		one.restart(t)
		proposeTo(t, []*member{one, fresh}, "and after a restart")
	})
}

func TestRecoverRefusesWhatCannotBe(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h := newHome(t)
		l := openLedger(t, filepath.Join(h.dir, "db"))
		if err := raft.Recover(h.cfg, l); !errors.Is(err, raft.ErrMismatch) {
			t.Errorf("nothing there: %v", err)
		}
		h.ready(t)
		if err := raft.Recover(h.cfg, l); !errors.Is(err, raft.ErrInUse) {
			t.Errorf("running: %v", err)
		}
	})
}
