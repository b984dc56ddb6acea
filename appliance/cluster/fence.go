package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
)

// leaderMemory is how long the leader of a peer counts after the last poll that has shown it. It covers one poll during
// an election.
const leaderMemory = pollEvery + electionMax

// Clients get these errors without a login, so the errors name no nodes.
var (
	errFencedDiverged = errors.New("this node has diverged from its cluster, so it serves no clients; " +
		"use another node, and ask an administrator to run skerry status")
	errFencedCorrupt = errors.New("the metadata log of this node is corrupt, so it serves no clients while " +
		"the other nodes have a leader; use another node, and ask an administrator to run skerry status")
)

// Fenced returns why this node must serve only its local socket, or nil. A fenced node knows that its cluster continues
// without it, so its metadata may allow access that was revoked (ADR 133). An undecided node is also fenced.
// Fenced reads only memory.
func (c *Cluster) Fenced() error {
	switch {
	case c.Removed():
		return ErrNotMember
	case c.Node.Halted() == nil || !c.peersHaveLeader():
		return c.Undecided()
	case c.Node.Diverged():
		return errFencedDiverged
	}
	return errFencedCorrupt
}

// startLogAndCheckFence starts the log, and asks the peers whether this node is fenced before it gets any client. It
// asks while the log waits for a leader, so unreachable peers do not delay an intact node further (I8).
func (c *Cluster) startLogAndCheckFence(ctx context.Context) error {
	c.loadRemoval()
	if c.Client == nil {
		return c.startLog(ctx)
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	brief, cancel := context.WithTimeout(ctx, catchUpMax)
	defer cancel()
	for _, n := range c.Others() {
		asking.Go(func() { _, _ = c.Client.Status(brief, PeerOf(n)) }) // dialPeer records a removal
	}
	if err := c.startLog(ctx); err != nil {
		return err
	}
	if c.Node.Halted() != nil {
		c.Refresh(ctx)
	}
	if !c.HasLeader() || c.Dir.ReadOnly() { // a read-only node is its own leader
		asking.Wait()
	}
	return nil
}

// peersHaveLeader reports whether the last polls have shown a leader other than this node.
func (c *Cluster) peersHaveLeader() bool {
	for _, n := range c.Others() {
		if seen, _ := c.LastStatus(n.ID); seen.hadLeader() {
			return true
		}
	}
	return false
}

// lastLed returns s.led for a response. An unhealthy node does not count, because it may not notice a lost leader.
func (s NodeStatus) lastLed(before NodeStatus, self string) time.Time {
	if s.leader != "" && s.leader != self && !s.unhealthy {
		return s.asked
	}
	return before.led
}

// hadLeader reports whether the node had a leader at the last poll, or shortly before.
func (s NodeStatus) hadLeader() bool { return !s.led.IsZero() && s.asked.Sub(s.led) < leaderMemory }

// Halted reports whether the node has stopped following the log. Clients must not be forwarded to it.
func (s NodeStatus) Halted() bool {
	return s.reports(problem.NodeDiverged) || s.reports(problem.LogCorrupt)
}
