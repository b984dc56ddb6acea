package raft_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"skerry.dev/skerry/raft"
)

// server is a member as others know it.
func (m *member) server() raft.Server { return raft.Server{ID: m.cfg.NodeID, Address: m.cfg.Address} }

// grow adds members to the one that founded the cluster, with votes.
func grow(tb testing.TB, first *member, others ...*member) {
	tb.Helper()
	for _, m := range others {
		if err := first.node.AddNonvoter(soon(tb), m.server()); err != nil {
			tb.Fatal(err)
		}
		eventually(tb, m.cfg.NodeID+" is heard of", func() bool { return memberOf(first, m).Reachable })
		if err := first.node.Promote(soon(tb), m.cfg.NodeID); err != nil {
			tb.Fatal(err)
		}
		// A leader that was alone agrees with itself, before the other has heard of it.
		eventually(tb, m.cfg.NodeID+" knows that it votes", func() bool { return memberOf(m, m).Voter })
	}
}

// memberOf is what one knows of the other.
func memberOf(one, other *member) raft.Member {
	for _, m := range one.node.Members() {
		if m.ID == other.cfg.NodeID {
			return m
		}
	}
	return raft.Member{}
}

func TestMembersComeAndGo(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		mesh := newMesh()
		a, b, c := mesh.member(t, "a.1", false), mesh.member(t, "b.1", true), mesh.member(t, "c.1", true)
		if err := a.node.WaitLeader(soon(t)); err != nil {
			t.Fatal(err)
		}
		grow(t, a, b, c)
		propose(t, c.node, "of three")
		for i, m := range a.node.Members() {
			if !m.Voter || !m.Reachable || m.Leader != (i == 0) || i > 0 && time.Since(m.LastContact) > time.Minute {
				t.Errorf("member %+v", m)
			}
		}
		if err := b.node.Promote(soon(t), "c.1"); !errors.Is(err, raft.ErrNoLeader) {
			t.Errorf("a follower changes members: %v", err)
		}
		if err := a.node.Demote(soon(t), "c.1"); err != nil {
			t.Fatal(err)
		}
		propose(t, c.node, "without a vote")
		if err := a.node.Remove(soon(t), "c.1"); err != nil {
			t.Fatal(err)
		}
		if err := a.node.Remove(soon(t), "b.1"); err != nil {
			t.Fatalf("the second of two: %v", err)
		}
		if err := a.node.Remove(soon(t), "b.1"); err != nil {
			t.Errorf("again: %v", err)
		}
		closeNode(t, b.node)
		closeNode(t, c.node)
		propose(t, a.node, "alone again")
		if err := a.node.ReadIndex(soon(t)); err != nil {
			t.Error(err)
		}
		if err := a.node.Promote(soon(t), "d.1"); !errors.Is(err, raft.ErrNotMember) {
			t.Errorf("promote a stranger: %v", err)
		}
		if err := a.node.Remove(soon(t), "a.1"); !errors.Is(err, raft.ErrQuorum) {
			t.Errorf("remove the last: %v", err)
		}
	})
}

func TestChangesThatWouldCostTheMajorityAreRefused(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := newMesh().three(t)
		lead := leading(t, members...)
		var others []*member
		for _, m := range members {
			if m != lead {
				others = append(others, m)
			}
		}
		gone, there := others[0], others[1]
		for _, m := range others {
			eventually(t, "it is heard of", func() bool { return memberOf(lead, m).Reachable })
		}
		closeNode(t, gone.node)
		eventually(t, "it is missed", func() bool { return !memberOf(lead, gone).Reachable })
		for what, err := range map[string]error{
			"remove": lead.node.Remove(soon(t), there.cfg.NodeID),
			"demote": lead.node.Demote(soon(t), there.cfg.NodeID),
		} {
			if !errors.Is(err, raft.ErrQuorum) {
				t.Errorf("%s one of the two that are left: %v", what, err)
			}
		}
		if err := lead.node.Remove(soon(t), gone.cfg.NodeID); err != nil {
			t.Errorf("remove the one that is gone: %v", err)
		}
		// A server that nobody hears of gets no vote.
		stranger := raft.Server{ID: "x.1", Address: "nowhere.test:5000"}
		if err := lead.node.AddNonvoter(soon(t), stranger); err != nil {
			t.Fatal(err)
		}
		closeNode(t, there.node)
		eventually(t, "it is missed", func() bool { return !memberOf(lead, there).Reachable })
		if err := lead.node.Promote(soon(t), stranger.ID); err == nil {
			t.Error("a server that nobody hears of got a vote")
		}
	})
}

func TestAddressesChange(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		mesh := newMesh()
		a, b := mesh.member(t, "a.1", false), mesh.member(t, "b.1", true)
		if err := a.node.WaitLeader(soon(t)); err != nil {
			t.Fatal(err)
		}
		grow(t, a, b)
		wiped := raft.Server{ID: "b.2", Address: b.cfg.Address}
		if err := a.node.AddNonvoter(soon(t), wiped); !errors.Is(err, raft.ErrAddressInUse) {
			t.Errorf("add another server with the address of a member: %v", err)
		}
		other := mesh.member(t, "c.1", true) // only for its address
		closeNode(t, other.node)
		closeNode(t, b.node)
		eventually(t, "it is missed", func() bool { return !memberOf(a, b).Reachable })
		b.cfg.Address = other.cfg.Address
		b.restart(t)
		mesh.moved(b)
		mesh.rename(b)
		// Nobody leads until both hear of each other: a is asked by b, at its address.
		eventually(t, "somebody leads, and says where b is", func() bool {
			lead := leading(t, a, b)
			return lead.node.UpdateAddress(soon(t), b.server()) == nil
		})
		propose(t, b.node, "at the new address")
		if err := leading(t, a, b).node.UpdateAddress(soon(t), raft.Server{ID: "x.1", Address: "y"}); !errors.Is(
			err, raft.ErrNotMember) {
			t.Errorf("address of a stranger: %v", err)
		}
	})
}

// TestLeaderSetsItsOwnAddress: a node that was alone had none that others know.
func TestLeaderSetsItsOwnAddress(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		alone := newHome(t)
		n, _ := alone.ready(t)
		propose(t, n, "alone")
		closeNode(t, n)
		l := listen(t, "")
		alone.cfg.Listener, alone.cfg.Election = l, 200*time.Millisecond
		alone.cfg.Dial = func(context.Context, raft.Server) (net.Conn, error) { return nil, errCut }
		n, ledger := alone.ready(t)
		eventually(t, "it has its address", func() bool { return n.Members()[0].Address == l.Addr().String() })
		if !ledger.has("alone") {
			t.Error("what it had alone is gone")
		}
	})
}

func TestLeadershipIsHandedOver(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := newMesh().three(t)
		lead := leading(t, members...)
		for i, m := range members {
			eventually(t, "it is heard of", func() bool { return memberOf(leading(t, members...), m).Reachable })
			if err := leading(t, members...).node.Transfer(soon(t), m.cfg.NodeID); err != nil {
				t.Fatal(err)
			}
			eventually(t, m.cfg.NodeID+" leads", func() bool { return m.node.Status().Leading })
			propose(t, members[(i+1)%3].node, fmt.Sprint("under ", i))
			lead = m
		}
		for _, m := range members[:2] {
			eventually(t, "it is heard of", func() bool { return memberOf(lead, m).Reachable })
		}
		if err := lead.node.Transfer(soon(t), ""); err != nil {
			t.Fatal(err)
		}
		leading(t, members[:2]...)
		if err := lead.node.Transfer(soon(t), ""); !errors.Is(err, raft.ErrNoLeader) {
			t.Errorf("hand over what one has not: %v", err)
		}
	})
}

func TestHandoverIsTriedAgain(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		net := newMesh()
		members := net.three(t)
		lead := leading(t, members...)
		to := members[0]
		if to == lead {
			to = members[1]
		}
		eventually(t, "it is heard of", func() bool { return memberOf(lead, to).Reachable })
		net.cutWires(lead, to) // the first attempt finds a broken connection
		net.heal()
		if err := lead.node.Transfer(soon(t), to.cfg.NodeID); err != nil {
			t.Error(err)
		}
	})
}

func TestProposersDoNotNoticeThatLeadershipIsHandedOver(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := newMesh().three(t)
		done, failed := make(chan struct{}), make(chan error, 1)
		go func() {
			defer close(failed)
			for i := 0; ; i++ {
				select {
				case <-done:
					return
				default:
				}
				_, err := members[i%3].node.Propose(soon(t), fmt.Append(nil, "c", i))
				if err != nil && !errors.Is(err, raft.ErrOutcomeUnknown) {
					failed <- err
					return
				}
			}
		}()
		for range 5 {
			lead := leading(t, members...)
			eventually(t, "it is handed over", func() bool { return lead.node.Transfer(soon(t), "") == nil })
		}
		close(done)
		if err := <-failed; err != nil {
			t.Error(err)
		}
	})
}

func TestLeadershipIsObserved(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		mesh := newMesh()
		members := mesh.three(t)
		lead := leading(t, members...)
		for _, m := range members {
			eventually(t, "everybody knows who leads", func() bool {
				now, _ := m.node.Leadership()
				return now.Leader == lead.server() && now.Leading == (m == lead)
			})
		}
		var others []*member
		for _, m := range members {
			if m != lead {
				others = append(others, m)
			}
		}
		_, changed := lead.node.Leadership()
		begin := time.Now()
		for _, m := range others {
			closeNode(t, m.node)
		}
		select {
		case <-changed:
		case <-soon(t).Done():
			t.Fatal("the end of leadership is not told")
		}
		eventually(t, "nobody leads", func() bool {
			now, _ := lead.node.Leadership()
			return now.Leader == raft.Server{} && !now.Leading && now.Since.After(begin)
		})
	})
}

func TestNodeStartsWithoutAQuorum(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		members := newMesh().three(t)
		propose(t, members[0].node, "a")
		for _, m := range members {
			eventually(t, "it is everywhere", func() bool { return m.ledger.has("a") })
		}
		for _, m := range members {
			closeNode(t, m.node)
		}
		begin := time.Now()
		members[1].restart(t)
		if took := time.Since(begin); took > 5*time.Second {
			t.Errorf("start took %v", took)
		}
		if !members[1].ledger.has("a") {
			t.Error("local reads do not work")
		}
		now, _ := members[1].node.Leadership()
		if now.Leading || now.Leader.ID != "" {
			t.Errorf("leadership %+v", now)
		}
		members[0].restart(t)
		proposeTo(t, members[:2], "b")
	})
}

// TestNobodyIsTakenForAMember has a stranger answer at the address of a member: as a
// node does that was restored for another cluster, or has another's address.
func TestNobodyIsTakenForAMember(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		mesh := newMesh()
		a, stranger := mesh.member(t, "a.1", false), mesh.member(t, "x.1", true)
		if err := a.node.WaitLeader(soon(t)); err != nil {
			t.Fatal(err)
		}
		if err := a.node.AddNonvoter(soon(t), raft.Server{ID: "b.1", Address: stranger.cfg.Address}); err != nil {
			t.Fatal(err)
		}
		propose(t, a.node, "for members")
		eventually(t, "it is tried often enough", func() bool { return mesh.refused() > 3 })
		if s := stranger.node.Status(); s.LastIndex != 0 || memberOf(a, stranger).Reachable {
			t.Errorf("a stranger was fed the log: %+v", s)
		}
	})
}

// TestAPromotionIsHeardOfByThoseWhoVote cuts one of two voters off right before a third
// server is to get a vote, and then loses the leader. The two that are left go on.
func TestAPromotionIsHeardOfByThoseWhoVote(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		mesh := newMesh()
		a := mesh.member(t, "a.1", false)
		b, c := mesh.member(t, "b.1", true), mesh.member(t, "c.1", true)
		if err := a.node.WaitLeader(soon(t)); err != nil {
			t.Fatal(err)
		}
		grow(t, a, b)
		if err := a.node.AddNonvoter(soon(t), c.server()); err != nil {
			t.Fatal(err)
		}
		knowEachOther(t, []*member{a, b, c})
		eventually(t, "it is heard of", func() bool { return memberOf(a, c).Reachable })

		mesh.isolate(b, a, c)
		if err := a.node.Promote(soon(t), "c.1"); err != nil {
			mesh.heal()
			eventually(t, "it votes, and the others know", func() bool {
				err := leading(t, a, b).node.Promote(soon(t), "c.1")
				return err == nil && memberOf(a, c).Voter && memberOf(b, c).Voter
			})
		}
		lost := leading(t, a, b)
		closeNode(t, lost.node)
		mesh.heal()
		eventually(t, "another one leads", func() bool {
			for _, m := range []*member{a, b, c} {
				if m != lost && m.node.Status().Leading {
					return true
				}
			}
			return false
		})
	})
}

// TestWhoComesBackDisturbsNobody cuts a member off for many times as long as it does
// without a leader, while the others go on.
func TestWhoComesBackDisturbsNobody(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		mesh := newMesh()
		members := mesh.three(t)
		lead, away := members[0], members[2]
		mesh.isolate(away, members...)
		eventually(t, "it misses its leader", func() bool { return away.node.Status().Leader == "" })
		before := lead.node.Status()
		for end := time.Now().Add(20 * away.cfg.Election); time.Now().Before(end); {
			propose(t, lead.node, fmt.Sprint("without it ", time.Now().UnixNano()))
			<-time.After(away.cfg.Election / 2)
		}
		mesh.heal()
		propose(t, lead.node, "with it")
		eventually(t, "it catches up", func() bool { return away.ledger.has("with it") })
		after := lead.node.Status()
		if !after.Leading || after.Term != before.Term {
			t.Errorf("it had an election: %+v, before %+v", after, before)
		}
	})
}
