package raft

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"
)

// standing is a node that leads in term 3, until a test says otherwise.
type standing struct{ role, term, commit atomic.Uint64 }

func newStanding(commit uint64) *standing {
	var s standing
	s.role.Store(uint64(hraft.Leader))
	s.term.Store(3)
	s.commit.Store(commit)
	return &s
}

func (s *standing) State() hraft.RaftState { return hraft.RaftState(s.role.Load()) }
func (s *standing) CurrentTerm() uint64    { return s.term.Load() }
func (s *standing) CommitIndex() uint64    { return s.commit.Load() }

func (*standing) GetConfiguration() hraft.ConfigurationFuture { return twoVoters{} }

// twoVoters is a configuration in which n1 and n2 vote.
type twoVoters struct{ hraft.IndexFuture }

func (twoVoters) Configuration() hraft.Configuration {
	return hraft.Configuration{Servers: []hraft.Server{{ID: "n1"}, {ID: "n2"}}}
}

// holding is a transport of which only what holds messages is there.
func holding(s *standing) *heartbeatTransport {
	c := &heartbeatTransport{
		applied: newWatermark(0), tail: newWatermark(10), newest: new(atomic.Pointer[[]*hraft.Log]),
		wanted: newWatermark(0), lost: newWatermark(0), asked: newWatermark(0), closing: make(chan struct{}),
		silence: 2 * time.Second, last: map[hraft.ServerID]heartbeat{}, told: map[hraft.ServerID]commitNotice{},
		awaited: map[hraft.ServerID]uint64{},
	}
	raft := raftState(s)
	c.raft.Store(&raft)
	return c
}

func TestIdleMessageWaitsForNews(t *testing.T) {
	for _, test := range []struct {
		name  string
		news  func(c *heartbeatTransport, s *standing)
		after time.Duration
		told  uint64 // what the follower knows then
	}{
		{"nothing happens", func(*heartbeatTransport, *standing) {}, pushEvery, 7},
		{"something is committed", func(c *heartbeatTransport, s *standing) {
			s.commit.Store(9)
			c.applied.advance(9)
		}, noticeEvery, 9},
		{"something is committed, and another follower waits for it", func(c *heartbeatTransport, s *standing) {
			s.commit.Store(9)
			c.applied.advance(9)
			c.notify("n3", 9)
		}, noticeEvery, 9},
		{"something is committed, and the follower waits for it", func(c *heartbeatTransport, s *standing) {
			s.commit.Store(9)
			c.applied.advance(9)
			c.notify("n2", 9)
		}, time.Millisecond, 9},
		{"more is committed than the follower has", func(c *heartbeatTransport, s *standing) {
			s.commit.Store(20)
			c.applied.advance(20)
			c.notify("n2", 20)
		}, time.Millisecond, 10},
		{"another node leads, and something else was committed", func(c *heartbeatTransport, s *standing) {
			s.term.Store(4)
			s.commit.Store(9)
			c.applied.advance(9)
			c.notify("n2", 9)
		}, time.Millisecond, 7},
		{"an entry is to be sent", func(c *heartbeatTransport, _ *standing) { c.tail.advance(11) }, time.Millisecond, 7},
		{"a heartbeat fails", func(c *heartbeatTransport, _ *standing) { c.lost.advance(0) }, time.Millisecond, 7},
		{"the end", func(c *heartbeatTransport, _ *standing) { close(c.closing) }, time.Millisecond, 7},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStanding(7)
			c := holding(s)
			begin := time.Now()
			time.AfterFunc(time.Millisecond, func() { test.news(c, s) })
			req := &hraft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, LeaderCommitIndex: 7}
			told := c.waitForNews("n2", req, commitNotice{7, begin})
			took := time.Since(begin)
			if told.commit != test.told || req.LeaderCommitIndex != told.commit || took != test.after {
				t.Errorf("%s: told %d, message says %d, after %v; want %d after %v",
					test.name, told.commit, req.LeaderCommitIndex, took, test.told, test.after)
			}
		})
	}
}

func TestWhatSaysSomethingIsNotHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		c := holding(newStanding(7))
		c.waitForNews("n2", &hraft.AppendEntriesRequest{}, commitNotice{7, begin}) // a heartbeat
		c.waitForNews("n2", &hraft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, Entries: []*hraft.Log{{Index: 11}}},
			commitNotice{7, begin})
		if told := c.waitForNews("n2", &hraft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10},
			commitNotice{}); told.commit != 7 {
			t.Errorf("told %d", told.commit)
		}
		if took := time.Since(begin); took != 0 {
			t.Errorf("held for %v", took)
		}
	})
}

// TestHeldMessageTakesNewCommandsAlong, but nothing that this node appended in another role, and no change of the
// members.
func TestHeldMessageTakesNewCommandsAlong(t *testing.T) {
	for _, test := range []struct {
		name    string
		entries []*hraft.Log
		want    int
	}{
		{"commands", []*hraft.Log{{Index: 11, Term: 3}, {Index: 12, Term: 3}}, 2},
		{"a gap", []*hraft.Log{{Index: 12, Term: 3}}, 0},
		{"entries that the follower has", []*hraft.Log{{Index: 10, Term: 3}, {Index: 11, Term: 3}}, 0},
		{"entries of another leader", []*hraft.Log{{Index: 11, Term: 2}}, 0},
		{"a configuration", []*hraft.Log{{Index: 11, Term: 3}, {Index: 12, Term: 3, Type: hraft.LogConfiguration}}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStanding(12)
			c := holding(s)
			req := &hraft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, LeaderCommitIndex: 10}
			time.AfterFunc(time.Millisecond, func() {
				c.newest.Store(&test.entries)
				c.notify("n2", 12)
				c.tail.advance(12)
			})
			told := c.waitForNews("n2", req, commitNotice{10, time.Now()})
			if len(req.Entries) != test.want || told.commit != 10+uint64(test.want) || req.LeaderCommitIndex != told.commit {
				t.Errorf("%s: %d entries, want %d; told %d, message says %d",
					test.name, len(req.Entries), test.want, told.commit, req.LeaderCommitIndex)
			}
		})
	}
}

func TestHeartbeatWaitsWhileTheLastAnswerIsRecent(t *testing.T) {
	for _, test := range []struct {
		name string
		term uint64
		news func(c *heartbeatTransport)
		want time.Duration
	}{
		{"nothing happens", 3, func(*heartbeatTransport) {}, 250 * time.Millisecond},
		{"a read needs an answer", 3, func(c *heartbeatTransport) { c.asked.advance(0) }, time.Millisecond},
		{"the end", 3, func(c *heartbeatTransport) { close(c.closing) }, time.Millisecond},
		{"another term", 4, func(*heartbeatTransport) {}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := holding(newStanding(7))
			begin := time.Now()
			c.last["n2"] = heartbeat{term: 3, sent: begin}
			time.AfterFunc(time.Millisecond, func() { test.news(c) })
			c.waitForHeartbeat("n2", test.term)
			if took := time.Since(begin); took != test.want {
				t.Errorf("%s: held for %v, want %v", test.name, took, test.want)
			}
			c.last["n2"] = heartbeat{term: 3, sent: time.Now()}
			c.asking.Add(1)
			if c.waitForHeartbeat("n2", 3); time.Since(begin) != test.want {
				t.Errorf("%s: held while a read waits", test.name)
			}
		})
	}
}

// TestReadinessEndsWithTheTerm: a leader that lost an election and won another
// has not applied what was agreed on in between.
func TestReadinessEndsWithTheTerm(t *testing.T) {
	l := newLeader()
	self := Server{ID: "n"}
	l.set(self, 5)
	if !l.readyIn(5) || l.readyIn(7) {
		t.Error("ready in another term")
	}
	l.set(self, 0)
	if now, _ := l.state(); now.Leading || l.readyIn(5) {
		t.Error("still ready")
	}
}
