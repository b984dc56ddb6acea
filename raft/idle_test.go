package raft_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
)

func TestIdleNodeTruncatesItsLog(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		h := newHome(t)
		h.cfg.SnapshotThreshold = 2
		h.cfg.TrailingLogs = 1
		n, _ := h.ready(t)
		propose(t, n, "a")
		propose(t, n, "b")
		<-time.After(10 * time.Minute)
		if s := n.Status(); s.FirstIndex <= 1 {
			t.Errorf("the log is entire: %+v", s)
		}
	})
}

func TestFormerSingleNodeNeedsAQuorum(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		first, second := newMember(t, "n1.d1", false), newMember(t, "n2.d2", true)
		<-time.After(7 * time.Second)
		if err := first.node.AddVoter("n2.d2", second.cfg.Address); err != nil {
			t.Fatal(err)
		}
		<-time.After(4 * time.Second)
		closeNode(t, second.node)
		<-time.After(time.Second)
		if first.node.Status().Leading {
			t.Error("the node leads without a quorum")
		}
	})
}

// A meteredConn counts its writes, and delays each one.
type meteredConn struct {
	net.Conn
	writes, delay *atomic.Int64
}

func (c meteredConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	<-time.After(time.Duration(c.delay.Load()))
	return c.Conn.Write(b)
}

func TestOnlySteadyFollowersGetFewerHeartbeats(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		var writes, delay atomic.Int64
		members := threeMembers(t, func(c *raft.Config) {
			dial := c.Dial
			c.Election = 500 * time.Millisecond
			c.Dial = func(ctx context.Context, to raft.Server) (net.Conn, error) {
				conn, err := dial(ctx, to)
				return meteredConn{conn, &writes, &delay}, err
			}
		})
		rate := func() float64 { // for each follower and second
			writes.Store(0)
			<-time.After(3 * time.Second)
			return float64(writes.Load()) / 2 / 3
		}
		idle := func() {
			<-time.After(8 * time.Second)
			if got := rate(); got > 5.5 {
				t.Errorf("%.1f messages a second while idle, want 5", got)
			}
		}
		idle()
		for _, m := range members {
			if m.node.LiveLeader(time.Now().Add(-500*time.Millisecond)) == "" {
				t.Errorf("%s has no sign of life from the leader", m.cfg.NodeID)
			}
		}
		proposeTo(t, members, "c")
		if got := rate(); got < 7 {
			t.Errorf("%.1f messages a second after a command, want 9", got)
		}
		idle()
		delay.Store(int64(200 * time.Millisecond))
		<-time.After(time.Second)
		delay.Store(0)
		if got := rate(); got < 7 {
			t.Errorf("%.1f messages a second after slow answers, want 9", got)
		}
	})
}
