package raft

import (
	"errors"
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/appliance/times"
	"skerry.dev/skerry/blobstore/stall"
)

var (
	errLogStalled   = fmt.Errorf("the metadata log %w", stall.ErrStalled)
	errApplyStalled = fmt.Errorf("the metadata database %w", stall.ErrStalled)
)

// stallElections times Config.Election is the shortest time without progress after which a leader falls silent.
//
// hashicorp/raft appends in its main loop, but it sends heartbeats from other goroutines. So the followers would wait
// for a leader that can do nothing, and a transfer needs the main loop, too. The transport therefore sends nothing, and
// the followers elect another leader.
const stallElections = 6

// Stalled returns a [stall.ErrStalled] while commands are refused because the log or the state machine hangs. It reads
// only memory.
func (n *Node) Stalled() error {
	if err := n.gate.err(); errors.Is(err, stall.ErrStalled) {
		return err
	}
	return nil
}

// SlowSync returns the time of an append to the log if its disk is slow, and otherwise 0. It reads only memory.
func (n *Node) SlowSync() time.Duration { return n.logs.syncs.Slow() }

// refuseWhileStalled returns the function for [stall.Watch.Changed] that shuts the gate during a stall.
func (n *Node) refuseWhileStalled(t rejectReason, cause error) func(stalled bool) {
	return func(stalled bool) {
		if stalled {
			n.gate.set(t, cause)
			n.cfg.Log.Error("stall detected, rejecting commands", "err", cause)
			return
		}
		n.gate.set(t, nil)
		n.cfg.Log.Info("stall ended", "was", cause)
	}
}

// applyWatched is StateMachine.Apply under the stall rule.
func (m *fsm) applyWatched(indexes []uint64, commands [][]byte, position []byte) ([][]byte, error) {
	m.stall.Begin()
	defer m.stall.End()
	return m.sm.Apply(indexes, commands, position)
}

// pingMainLoop gives the main loop of a leader an operation to finish, so that a hang outside an append is noticed,
// too. The loop rejects the empty request without any effect. Heartbeats call pingMainLoop, so it needs no timer.
func (c *heartbeatTransport) pingMainLoop() {
	if last := c.pinged.Load(); last != nil && time.Since(*last) < c.silence || c.stall.Waiting() > 0 {
		return
	}
	c.pinged.Store(new(time.Now()))
	c.stall.Begin()
	go func() { // ends with the ping or the node
		defer c.stall.EndUntimed()
		select {
		case c.screened <- hraft.RPC{RespChan: make(chan hraft.RPCResponse, 1)}:
		case <-c.closing:
		}
	}()
}

// A leaderContact is the last heartbeat that this node has received.
type leaderContact struct {
	id string
	at time.Time
}

// LiveLeader returns the ID of a leader that has shown a sign of life recently, and after the given time. Otherwise it
// returns "". The sign is a heartbeat, or on the leader itself the responses of a quorum. Unlike [Node.Leadership], the
// result is current even if the disk of this node hangs.
func (n *Node) LiveLeader(after time.Time) string {
	c := n.heartbeats
	if c == nil {
		return ""
	}
	after = times.Later(after, time.Now().Add(-c.silence))
	if heard := c.heard.Load(); heard != nil && heard.at.After(after) {
		return heard.id
	}
	conf := n.raft.GetConfiguration().Configuration()
	recent := func(h heartbeat) bool { return h.sent.After(after) }
	if n.raft.State() == hraft.Leader && c.confirmed(recent, n.raft.CurrentTerm(), n.cfg.NodeID, conf) {
		return n.cfg.NodeID
	}
	return ""
}
