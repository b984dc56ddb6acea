package raft

import (
	"time"

	hraft "github.com/hashicorp/raft"
)

// demotionPoll is how often waitForDemotion looks at the commit index. Such entries are rare.
const demotionPoll = 5 * time.Millisecond

// waitForDemotion holds back an entry that leaves the follower without a vote until the entry is committed. Entries
// before it are sent first. It returns [ErrNoLeader] if this node does not lead any more.
//
// With hashicorp/raft, a node without a vote never begins an election, even if only it and the lost leader have that
// entry. It refuses its vote to the others, because they do not have the entry. They may need its vote, because they
// do not know that it has none. Then no node could lead until the old leader is back.
func (c *heartbeatTransport) waitForDemotion(id hraft.ServerID, req *hraft.AppendEntriesRequest) error {
	raft := c.raft.Load()
	if raft == nil {
		return nil
	}
	for i, e := range req.Entries {
		if !demotes(*raft, id, e, req.Term) {
			continue
		}
		if i > 0 && (*raft).CommitIndex() < e.Index {
			req.Entries = req.Entries[:i]
			return nil
		}
		for (*raft).CommitIndex() < e.Index {
			if (*raft).State() != hraft.Leader || (*raft).CurrentTerm() != req.Term {
				return ErrNoLeader
			}
			select {
			case <-time.After(demotionPoll):
			case <-c.closing:
				return ErrClosed
			}
		}
	}
	return nil
}

// demotes reports whether an entry leaves a follower without a vote, and no later entry has given the vote back.
//
// A new leader does not know what is committed until a majority has its log. So it must not hold anything back from a
// follower that votes again. An entry of the leader's own term always counts, because hashicorp/raft begins to send it
// before it updates the configuration.
func demotes(leader raftState, id hraft.ServerID, e *hraft.Log, term uint64) bool {
	if e.Type != hraft.LogConfiguration || hasVote(hraft.DecodeConfiguration(e.Data), id) {
		return false
	}
	return e.Term == term || !hasVote(leader.GetConfiguration().Configuration(), id)
}

func hasVote(conf hraft.Configuration, id hraft.ServerID) bool {
	for _, s := range conf.Servers {
		if s.ID == id {
			return s.Suffrage == hraft.Voter
		}
	}
	return false
}
