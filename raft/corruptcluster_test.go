package raft_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
)

// keepAll makes a member keep its entire log, so that it sends a snapshot only because of corruption.
func keepAll(c *raft.Config) {
	never(c)
	c.TrailingLogs, c.SnapshotBytes = 1<<20, 1<<30
}

// proposeMany pushes the earlier entries out of the cache.
func proposeMany(t *testing.T, members []*member) {
	t.Helper()
	for i := range 80 {
		proposeTo(t, members, fmt.Sprint("more", i))
	}
}

// replaceLog repairs a halted member with a snapshot of the leader.
func (m *member) replaceLog(t *testing.T, leader *member) {
	t.Helper()
	_, before := leader.ledger.Position()
	barrier, err := leader.node.Barrier(soon(t))
	if err != nil {
		t.Fatal(err)
	}
	closeNode(t, m.node)
	if err := raft.DiscardLog(m.cfg, before, barrier); !errors.Is(err, raft.ErrBehind) {
		t.Fatalf("snapshot without the barrier: %v", err)
	}
	_, position := leader.ledger.Durable()
	if err := raft.Adopt(m.cfg, position); err != nil {
		t.Fatal(err)
	}
	copyFile(t, leader.ledger.path, filepath.Join(m.dir, "db", "ledger"))
	if err := raft.DiscardLog(m.cfg, position, barrier); err != nil {
		t.Fatal(err)
	}
	if err := raft.Adopt(m.cfg, position); !errors.Is(err, raft.ErrDamaged) {
		t.Fatalf("an empty log must demand a barrier: %v", err)
	}
	m.restart(t)
}

func TestLeaderSendsASnapshotInsteadOfACorruptEntry(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := threeMembers(t, keepAll)
		closeNode(t, members[2].node)
		propose(t, members[0].node, "release-1.0")
		proposeMany(t, members[:2])
		members[0].flip(t, "release-1.0")
		<-time.After(2 * time.Second) // until each request with the intact entry has failed
		members[2].restart(t)
		sameLedgers(t, members)
		if members[2].ledger.installed() == 0 {
			t.Error("no snapshot was sent")
		}
		<-time.After(time.Second)
		if err := members[0].node.VerifyLog(); err != nil {
			t.Error(err)
		}
		propose(t, members[0].node, "next")
		sameLedgers(t, members)
	})
}

func TestNoLeaderLacksAnEntryWhoseOnlyRunningHolderIsCorrupt(t *testing.T) {
	for _, stop := range []string{"killed", "closed before it learns of the commit"} {
		t.Run(stop, func(t *testing.T) {
			inFakeTime(t, func(t *testing.T) {
				members := threeMembers(t, keepAll)
				down, corrupt, ignorant := members[0], members[1], members[2]
				propose(t, down.node, "shared")
				sameLedgers(t, members)
				closeNode(t, ignorant.node)
				propose(t, down.node, "acknowledged")
				if stop == "killed" {
					<-time.After(time.Second)
					corrupt = corrupt.killedCopy(t)
				}
				closeNode(t, members[1].node)
				closeNode(t, down.node)
				corrupt.flip(t, "acknowledged")
				corrupt.restart(t)
				ignorant.restart(t)
				<-time.After(10 * time.Second)
				for _, m := range []*member{corrupt, ignorant} {
					if m.node.Status().Leading && !m.ledger.has("acknowledged") {
						t.Fatalf("%s leads without the entry", m.cfg.NodeID)
					}
				}
				if corrupt.ledger.has("acknowledged") && stop != "killed" {
					return // the notice of the commit was faster than Close
				}
				wantHalted(t, corrupt.node, corrupt.ledger, down.ledger.entries())

				down.restart(t)
				proposeMany(t, []*member{down, ignorant})
				corrupt.replaceLog(t, leading(t, down, ignorant))
				<-time.After(15 * time.Second) // longer than the backoff of the leader
				closeNode(t, ignorant.node)
				proposeTo(t, []*member{down, corrupt}, "with the repaired node")
				ignorant.restart(t)
				sameLedgers(t, []*member{down, corrupt, ignorant})
				if !ignorant.ledger.has("acknowledged") {
					t.Error("the entry is lost")
				}
			})
		})
	}
}

// The repaired log of a former leader begins with an entry that was never committed. The new leader must replace it,
// although the entry before it cannot be compared.
func TestRewrittenLogFollowsALeaderWithALongerLog(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := shared(t, 1)
		propose(t, members[0].node, "committed")
		sameLedgers(t, members)
		closeNode(t, members[1].node)
		closeNode(t, members[2].node)
		if _, err := members[0].node.Propose(within(t, time.Second), []byte("lonely")); err == nil {
			t.Fatal("one of three has committed a command")
		}
		closeNode(t, members[0].node)
		members[0].flip(t, "committed")
		members[1].restart(t)
		members[2].restart(t)
		proposeTo(t, members[1:], "later")
		members[0].restart(t)
		sameLedgers(t, members)
	})
}

// raft reads the entry when it learns of the commit, and would panic.
func TestEntryThatIsCorruptedBeforeItIsAppliedHaltsTheNode(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := shared(t, 1)
		propose(t, members[0].node, "not applied yet")
		sameLedgers(t, members)
		m := members[2].killedCopy(t)
		for _, one := range slices.Backward(members) {
			closeNode(t, one.node)
		}
		m.overwrite(t, "agreed", 0, []byte("torn"))
		m.restart(t)
		m.flip(t, "not applied yet")
		members[0].restart(t)
		members[1].restart(t)
		<-time.After(20 * time.Second)
		wantHalted(t, m.node, m.ledger, members[0].ledger.entries())
		m.replaceLog(t, leading(t, members[:2]...))
		proposeTo(t, members[:2], "next")
		eventually(t, "it follows again", func() bool { return m.ledger.has("next") })
	})
}

func TestEntryThatArrivesCorruptIsRejected(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := shared(t, 1)
		closeNode(t, members[2].node)
		closeNode(t, members[0].node)
		<-time.After(time.Second)
		n := members[1].node
		if err := n.OfferCorrupt(); err == nil || n.LogWarning() == nil || n.Halted() != nil {
			t.Errorf("error %v, warning %v, halted %v", err, n.LogWarning(), n.Halted())
		}
		members[0].restart(t)
		proposeTo(t, members[:2], "next")
		if err := n.LogWarning(); err != nil {
			t.Errorf("with a good leader: %v", err)
		}
	})
}
