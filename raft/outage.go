package raft

import (
	"slices"
	"time"

	hraft "github.com/hashicorp/raft"
)

// hashicorp/raft doubles its pause after each failed append, up to ten seconds, and a successful heartbeat does not end
// the pause. A follower that returns would hear its leader, but could not catch up, and so would refuse reads. So the
// transport holds the error of an append back until the follower responds again.

// outagePoll is how often waitForReturn checks whether it must still wait.
const outagePoll = 100 * time.Millisecond

// noteOutage records the result of a request to a follower.
func (c *heartbeatTransport) noteOutage(id hraft.ServerID, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		delete(c.failing, id)
	} else if c.failing[id].IsZero() {
		c.failing[id] = time.Now()
	}
}

// inOutage reports whether all requests to a follower have failed for half an election timeout. Until then, the next
// append is due earlier than the next heartbeat.
func (c *heartbeatTransport) inOutage(id hraft.ServerID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	since, failing := c.failing[id]
	return failing && time.Since(since) > c.silence/4
}

// waitForReturn waits until the outage of a follower ends, or this node no longer replicates to it in that term.
//
// It does not wait in a term with a transfer of the leadership. hashicorp/raft refuses commands until the replication
// has taken the request for the transfer.
func (c *heartbeatTransport) waitForReturn(id hraft.ServerID, term uint64) {
	for c.inOutage(id) && c.replicatesTo(id, term) && c.transferTerm.Load() != term {
		select {
		case <-time.After(outagePoll):
		case <-c.closing:
			return
		}
	}
}

func (c *heartbeatTransport) replicatesTo(id hraft.ServerID, term uint64) bool {
	raft := c.raft.Load()
	if raft == nil || (*raft).State() != hraft.Leader || (*raft).CurrentTerm() != term {
		return false
	}
	servers := (*raft).GetConfiguration().Configuration().Servers
	return slices.ContainsFunc(servers, func(s hraft.Server) bool { return s.ID == id })
}
