package raft

import (
	hraft "github.com/hashicorp/raft"
)

// A Status describes a node at one moment.
type Status struct {
	NodeID       string
	Leader       string // its node id; "" if there is no leader
	Leading      bool   // this node leads and has applied everything before its term
	Term         uint64
	FirstIndex   uint64 // of the log; 0 if it is empty
	LastIndex    uint64
	CommitIndex  uint64
	AppliedIndex uint64 // last entry that reached the state machine
	DurableIndex uint64 // last checkpoint
	Voters       int
	Err          error // why commands are refused, such as ErrFull or a stall; nil if they are accepted
}

// Trouble returns a channel that is closed as soon as commands are refused; see Status.Err.
func (n *Node) Trouble() <-chan struct{} {
	trouble, _ := n.gate.enter()
	return trouble
}

// Status returns the current state of the node.
func (n *Node) Status() Status {
	s := Status{
		NodeID:       n.cfg.NodeID,
		Term:         n.raft.CurrentTerm(),
		CommitIndex:  n.raft.CommitIndex(),
		AppliedIndex: n.fsm.applied.index.Load(),
		Err:          n.gate.err(),
	}
	s.DurableIndex, _ = n.sm.Durable()
	s.FirstIndex, _ = n.logs.FirstIndex() // 0 after Close
	s.LastIndex, _ = n.logs.LastIndex()
	_, leader := n.raft.LeaderWithID()
	now, _ := n.leader.state()
	s.Leader = string(leader)
	s.Leading = now.Leading && string(leader) == n.cfg.NodeID
	for _, server := range n.raft.GetConfiguration().Configuration().Servers {
		if server.Suffrage == hraft.Voter {
			s.Voters++
		}
	}
	return s
}
