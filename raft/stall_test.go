package raft_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/blobstore/stall"
	"skerry.dev/skerry/raft"
)

func TestAHungStateMachineRefusesCommandsUntilItContinues(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		n, l := newHome(t).ready(t)
		held := l.hold(errDiskFull)
		begun := time.Now()
		_, err := n.Propose(within(t, time.Minute), []byte("hangs"))
		if took := time.Since(begun); !errors.Is(err, stall.ErrStalled) || n.Stalled() == nil || took < stall.Limit {
			t.Errorf("after %v: %v, stalled: %v", took, err, n.Stalled())
		}
		if err := n.ReadIndex(soon(t)); err != nil {
			t.Errorf("read during the stall: %v", err)
		}
		close(<-held)
		eventually(t, "the stall ends", func() bool { return l.has("hangs") && n.Status().Err == nil })
		propose(t, n, "after")
	})
}

func TestALeaderWithAHungMainLoopIsReplaced(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := newMesh().three(t)
		old := leading(t, members...)
		release := old.node.BlockMainLoop()
		eventually(t, "the hung node hears another leader", func() bool {
			id := old.node.LiveLeader(time.Time{})
			return id != "" && id != old.cfg.NodeID
		})
		<-time.After(stall.Limit + 2*time.Second)
		if err := old.node.Status().Err; !errors.Is(err, stall.ErrStalled) {
			t.Errorf("the hung node reports %v", err)
		}
		release()
		eventually(t, "the stall ends", func() bool { return old.node.Status().Err == nil })
	})
}

// A sickList is a roster in which all nodes but one are unhealthy, once that one is set.
type sickList struct{ healthy atomic.Pointer[string] }

func (s *sickList) ServerInfo(id string) (raft.ServerInfo, bool) {
	healthy := s.healthy.Load()
	return raft.ServerInfo{Unhealthy: healthy != nil && *healthy != id}, true
}

func TestLeadershipMovesOnlyToAHealthyNode(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		var roster sickList
		members := newMesh().three(t, func(c *raft.Config) { c.Roster = &roster })
		if err := leading(t, members...).node.Transfer(soon(t), members[1].cfg.NodeID); err != nil { // starts autopilot
			t.Fatal(err)
		}
		term := leading(t, members[1]).node.Status().Term
		roster.healthy.Store(new("none"))
		<-time.After(5 * time.Second)
		heir := members[2]
		roster.healthy.Store(&heir.cfg.NodeID)
		eventually(t, "the healthy node leads", func() bool { return heir.node.Status().Leading })
		if s := heir.node.Status(); s.Term != term+1 || s.Voters != 3 {
			t.Errorf("term %d with %d voters, want %d with 3", s.Term, s.Voters, term+1)
		}
	})
}
