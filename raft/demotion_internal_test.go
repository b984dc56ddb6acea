package raft

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"
)

// confOf returns an entry of term 3 with a configuration in which only these nodes vote.
func confOf(index uint64, voters ...hraft.ServerID) *hraft.Log {
	var conf hraft.Configuration
	for _, id := range voters {
		conf.Servers = append(conf.Servers, hraft.Server{ID: id})
	}
	conf.Servers = append(conf.Servers, hraft.Server{ID: "n9", Suffrage: hraft.Nonvoter})
	return &hraft.Log{Index: index, Term: 3, Type: hraft.LogConfiguration, Data: hraft.EncodeConfiguration(conf)}
}

func TestDemotionIsSentAfterItIsCommitted(t *testing.T) {
	command, earlier := &hraft.Log{Index: 11}, confOf(11, "n1")
	earlier.Term = 2
	for _, test := range []struct {
		name    string
		to      hraft.ServerID
		entries []*hraft.Log
		news    func(c *heartbeatTransport, s *standing) // after a second
		sent    int
		waits   bool
		want    error
	}{
		{name: "to a voter", to: "n1", entries: []*hraft.Log{command, confOf(12, "n1")}, sent: 2},
		{name: "to a removed node, after a command", to: "n2", entries: []*hraft.Log{command, confOf(12, "n1")}, sent: 1},
		{
			name: "to a node that loses its vote", to: "n9", entries: []*hraft.Log{confOf(11, "n1"), {Index: 12}},
			news: func(_ *heartbeatTransport, s *standing) { s.commit.Store(11) }, sent: 2, waits: true,
		},
		{name: "of an earlier leader, to a node that votes again", to: "n2", entries: []*hraft.Log{earlier}, sent: 1},
		{
			name: "of an earlier leader, to a node without a vote", to: "n9", entries: []*hraft.Log{earlier},
			news: func(_ *heartbeatTransport, s *standing) { s.commit.Store(11) }, sent: 1, waits: true,
		},
		{
			name: "another node leads", to: "n9", entries: []*hraft.Log{confOf(11, "n1")},
			news: func(_ *heartbeatTransport, s *standing) { s.term.Store(4) }, sent: 1, waits: true, want: ErrNoLeader,
		},
		{
			name: "the end", to: "n9", entries: []*hraft.Log{confOf(11, "n1")},
			news: func(c *heartbeatTransport, _ *standing) { close(c.closing) }, sent: 1, waits: true, want: ErrClosed,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStanding(10)
			c := holding(s)
			begin := time.Now()
			if test.news != nil {
				time.AfterFunc(time.Second, func() { test.news(c, s) })
			}
			req := &hraft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, Entries: test.entries}
			err := c.waitForDemotion(test.to, req)
			waited := time.Since(begin) >= time.Second
			if !errors.Is(err, test.want) || len(req.Entries) != test.sent || waited != test.waits {
				t.Errorf("%s: %v, %d entries, waited %t; want %v, %d, %t",
					test.name, err, len(req.Entries), waited, test.want, test.sent, test.waits)
			}
		})
	}
}

// TestVotesDoNotDependOnOldConfigurations asks a node that refuses every candidate but itself, because it has not heard
// that the others vote.
func TestVotesDoNotDependOnOldConfigurations(t *testing.T) {
	candidate, voter := newTestTransport(t, "n1", newStanding(20)), newTestTransport(t, "n2", newStanding(0))
	go func() { // ends with the test
		for {
			select {
			case rpc := <-voter.idTransport.Consumer():
				switch req := rpc.Command.(type) {
				case *hraft.RequestVoteRequest:
					rpc.Respond(&hraft.RequestVoteResponse{Granted: len(req.ID) == 0}, nil)
				case *hraft.RequestPreVoteRequest:
					rpc.Respond(&hraft.RequestPreVoteResponse{Granted: string(req.ID) == "n2"}, nil)
				}
			case <-t.Context().Done():
				return
			}
		}
	}()
	head := hraft.RPCHeader{ID: []byte("n1"), Addr: []byte("n1")}
	var vote hraft.RequestVoteResponse
	err := candidate.RequestVote("n2", voter.LocalAddr(), &hraft.RequestVoteRequest{RPCHeader: head}, &vote)
	if err != nil {
		t.Fatal(err)
	}
	var pre hraft.RequestPreVoteResponse
	err = candidate.RequestPreVote("n2", voter.LocalAddr(), &hraft.RequestPreVoteRequest{RPCHeader: head}, &pre)
	if err != nil {
		t.Fatal(err)
	}
	if !vote.Granted || !pre.Granted {
		t.Errorf("vote %t, pre-vote %t", vote.Granted, pre.Granted)
	}
}
