package raft_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
)

// forget lets two of three members commit lost commands, and reverts one of them to its state before. The reverted
// member and the third one then commit later commands. It returns the closed member that has the lost commands.
func forget(t *testing.T, lost, later int, change ...func(*raft.Config)) (ahead *member, rest []*member) {
	t.Helper()
	members := threeMembers(t, change...)
	propose(t, members[0].node, "shared")
	sameLedgers(t, members)
	closeNode(t, members[1].node)
	reverted := members[1].killedCopy(t)
	members[1].restart(t)
	closeNode(t, members[2].node)
	for i := range lost {
		proposeTo(t, members[:2], fmt.Sprint("lost", i))
	}
	eventually(t, "it is applied", func() bool { return members[0].ledger.has(fmt.Sprint("lost", lost-1)) })
	closeNode(t, members[1].node)
	closeNode(t, members[0].node)
	rest = []*member{reverted, members[2]}
	for _, m := range rest {
		m.restart(t)
	}
	for i := range later {
		proposeTo(t, rest, fmt.Sprint("later", i))
	}
	return members[0], rest
}

func wantDiverged(t *testing.T, m *member) {
	t.Helper()
	<-time.After(15 * time.Second) // longer than the backoff of the leader
	_, proposed := m.node.Propose(soon(t), []byte("refused"))
	for _, err := range []error{m.node.Status().Err, proposed, m.node.ReadIndex(soon(t))} {
		if !errors.Is(err, raft.ErrDiverged) {
			t.Errorf("error %v, want ErrDiverged", err)
		}
	}
	if !m.ledger.has("lost0") || m.ledger.has("later0") {
		t.Errorf("the state has changed: %v", m.ledger.entries())
	}
}

func TestNodeStopsIfTheLeaderLacksAnAppliedEntry(t *testing.T) {
	for name, c := range map[string]struct {
		lost, later int
		threshold   uint64
	}{
		"leader has a longer log":   {1, 10, 1000},
		"leader has a shorter log":  {10, 1, 1000},
		"node has compacted":        {50, 1, 20},
		"leader has compacted, too": {60, 40, 20},
		"snapshot is newer":         {1, 100, 20},
	} {
		t.Run(name, func(t *testing.T) {
			inFakeTime(t, func(t *testing.T) {
				m, rest := forget(t, c.lost, c.later, func(cfg *raft.Config) {
					cfg.SnapshotThreshold = c.threshold
					cfg.SegmentSize = 2 << 10 // raft-wal still reads the truncated entries of its last segment
				})
				<-time.After(time.Second) // until the others have compacted
				m.restart(t)
				wantDiverged(t, m)
				proposeTo(t, rest, "the others continue")
			})
		})
	}
}

func TestDivergedNodeKeepsItsStateUntilRecover(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		m, rest := forget(t, 1, 1)
		m.restart(t)
		wantDiverged(t, m)
		closeNode(t, m.node)
		for i := range 50 { // now the leader would send a snapshot
			proposeTo(t, rest, fmt.Sprint("more", i))
		}
		m.restart(t)
		wantDiverged(t, m)

		for _, one := range append(rest, m) {
			closeNode(t, one.node)
		}
		m.recover(t)
		m.restart(t)
		proposeTo(t, []*member{m}, "alone")
	})
}
