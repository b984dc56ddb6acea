package raft

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/blobstore/stall"
)

// newTestTransport is the transport of a node whose log ends with entry 10, and which runs no raft.
func newTestTransport(t *testing.T, id string, s *standing) *heartbeatTransport {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := &Node{
		cfg: Config{
			NodeID: id, Listener: l, Address: l.Addr().String(), Election: time.Second, Log: slog.New(slog.DiscardHandler),
			Dial: func(ctx context.Context, to Server) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", to.Address)
			},
		},
		fsm:     &fsm{applied: newWatermark(0)},
		logs:    &logStore{tail: newWatermark(10)},
		closing: make(chan struct{}),
	}
	t.Cleanup(func() { close(n.closing) })
	n.newTransport()
	n.heartbeats.stallMax = time.Hour // no main loop takes the pings
	raft := raftState(s)
	n.heartbeats.raft.Store(&raft)
	t.Cleanup(func() { _ = n.heartbeats.Close() })
	return n.heartbeats
}

// TestCommitIndexStaysWithinTheMessage has a message leave the leader that knows more entries as committed than it
// proves. The follower may have others after them, from a former leader.
func TestCommitIndexStaysWithinTheMessage(t *testing.T) {
	follower := newTestTransport(t, "n2", newStanding(0))
	for _, test := range []struct {
		name    string
		entries []*hraft.Log
		commit  uint64
		want    uint64
	}{
		{"no entries", nil, 9, 5},
		{"two entries", []*hraft.Log{{Index: 6}, {Index: 7}}, 9, 7},
		{"everything", []*hraft.Log{{Index: 6}, {Index: 7}}, 6, 6},
	} {
		leader := newTestTransport(t, "n1", newStanding(test.commit))
		done := make(chan error, 1)
		go func() { // ends with the answer below
			req := &hraft.AppendEntriesRequest{Term: 3, PrevLogEntry: 5, Entries: test.entries, LeaderCommitIndex: test.commit}
			done <- leader.AppendEntries("n2", follower.LocalAddr(), req, &hraft.AppendEntriesResponse{})
		}()
		rpc := <-follower.idTransport.Consumer()
		if req, ok := rpc.Command.(*hraft.AppendEntriesRequest); !ok || req.LeaderCommitIndex != test.want {
			t.Errorf("%s: the follower received %+v, want commit index %d", test.name, rpc.Command, test.want)
		}
		rpc.Respond(&hraft.AppendEntriesResponse{Term: 3, Success: true}, nil)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
}

// TestLostFollowerIsToldAgain: it may have been restarted, and then it does not know the commit index any more.
func TestLostFollowerIsToldAgain(t *testing.T) {
	leader, follower := newTestTransport(t, "n1", newStanding(20)), newTestTransport(t, "n2", newStanding(0))
	leader.told["n2"] = commitNotice{commit: 5, sent: time.Now()}
	if err := follower.Close(); err != nil {
		t.Fatal(err)
	}
	lost := leader.lost.advanced()
	req := &hraft.AppendEntriesRequest{Addr: []byte("n1"), Term: 3}
	if err := leader.AppendEntries("n2", follower.LocalAddr(), req, &hraft.AppendEntriesResponse{}); err == nil {
		t.Fatal("a closed node answered")
	}
	if told := leader.lastNotice("n2"); told != (commitNotice{}) {
		t.Errorf("the follower still counts as informed: %+v", told)
	}
	select {
	case <-lost:
	default:
		t.Error("a message that is held back does not learn of it")
	}
}

// TestHeartbeatChangesNothing: only the main loop of hashicorp/raft may change the term and the role.
func TestHeartbeatChangesNothing(t *testing.T) {
	for _, test := range []struct {
		name string
		term uint64
		role hraft.RaftState
		want bool // hashicorp/raft gets it
	}{
		{"from the leader that it follows", 3, hraft.Follower, true},
		{"from a leader of the past", 2, hraft.Leader, true},
		{"from a new leader", 4, hraft.Follower, false},
		{"from a new leader to the old one", 4, hraft.Leader, false},
		{"from the winner of the election to a candidate", 3, hraft.Candidate, false},
	} {
		s := newStanding(0)
		s.role.Store(uint64(test.role))
		leader, follower := newTestTransport(t, "n1", newStanding(20)), newTestTransport(t, "n2", s)
		handled := false
		follower.SetHeartbeatHandler(func(rpc hraft.RPC) {
			handled = true
			rpc.Respond(&hraft.AppendEntriesResponse{Term: 3, LastLog: 10, Success: true}, nil)
		})
		req := &hraft.AppendEntriesRequest{Addr: []byte("n1"), Term: test.term}
		var resp hraft.AppendEntriesResponse
		if err := leader.AppendEntries("n2", follower.LocalAddr(), req, &resp); err != nil {
			t.Fatal(err)
		}
		if handled != test.want || resp.Term != 3 || resp.LastLog != 10 || !resp.Success {
			t.Errorf("%s: handled %t, want %t; answer %+v", test.name, handled, test.want, resp)
		}
	}
}

// TestClosedNodeConfirmsNothing: the connections of a node are open for a moment after raft has ended.
func TestClosedNodeConfirmsNothing(t *testing.T) {
	s := newStanding(0)
	s.role.Store(uint64(hraft.Shutdown))
	leader, follower := newTestTransport(t, "n1", newStanding(20)), newTestTransport(t, "n2", s)
	follower.SetHeartbeatHandler(func(rpc hraft.RPC) {
		t.Error("hashicorp/raft got a heartbeat after its end")
		rpc.Respond(nil, ErrClosed)
	})
	req := &hraft.AppendEntriesRequest{Addr: []byte("n1"), Term: 3}
	var resp hraft.AppendEntriesResponse
	if err := leader.AppendEntries("n2", follower.LocalAddr(), req, &resp); err == nil {
		t.Errorf("a closed node answered %+v", resp)
	}
	if _, recent := leader.contact("n2"); recent {
		t.Error("a closed node counts as reachable")
	}
}

// TestLeaderWithAHangingDiskIsSilent lets the followers elect another leader while an append hangs, but not if the disk
// was as slow before.
func TestLeaderWithAHangingDiskIsSilent(t *testing.T) {
	for _, test := range []struct {
		name       string
		last, runs time.Duration
		want       error
	}{
		{"an append takes a while", 0, time.Second, nil},
		{"an append hangs", 0, time.Minute, errLogStalled},
		{"all appends are slow", 40 * time.Second, time.Minute, nil},
	} {
		leader, follower := newTestTransport(t, "n1", newStanding(20)), newTestTransport(t, "n2", newStanding(0))
		follower.SetHeartbeatHandler(func(rpc hraft.RPC) {
			rpc.Respond(&hraft.AppendEntriesResponse{Term: 3, Success: true}, nil)
		})
		leader.stallMax = 10 * time.Second
		synctest.Test(t, func(*testing.T) { // the watch keeps the time that it has counted
			leader.stall = new(stall.Watch)
			leader.stall.Begin()
			<-time.After(test.last)
			leader.stall.End()
			leader.stall.Begin()
			<-time.After(test.runs)
		})
		req := &hraft.AppendEntriesRequest{Addr: []byte("n1"), Term: 3}
		err := leader.AppendEntries("n2", follower.LocalAddr(), req, &hraft.AppendEntriesResponse{})
		if !errors.Is(err, test.want) {
			t.Errorf("%s: a heartbeat ends with %v, want %v", test.name, err, test.want)
		}
	}
}
