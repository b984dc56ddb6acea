package raft

import (
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/appliance/wait"
)

// The main loop of hashicorp/raft checks the lease of a leader twice a second, even without other members. That would
// be the largest cost of an idle node, and the interval cannot change when a node joins. So an idle single node parks
// the loop: it sends an empty request, and does not take the rejection until the loop is needed (ADR 120).

// parkGap is the time between two parkings. Without it, the next parking could overtake a waiting snapshot.
const parkGap = time.Millisecond

// mainLoopUsers counts the operations that need the main loop.
type mainLoopUsers struct {
	running atomic.Int64
	recent  chan struct{} // has a value if an operation has begun since parkLoop last looked
}

// begin releases a parked loop, and keeps it running until end.
func (u *mainLoopUsers) begin() {
	u.running.Add(1)
	select {
	case u.recent <- struct{}{}:
	default:
	}
}

func (u *mainLoopUsers) end() { u.running.Add(-1) }

// idle reports whether no operation runs, and none has begun since the last call.
func (u *mainLoopUsers) idle() bool {
	select {
	case <-u.recent:
		return false
	default:
		return u.running.Load() == 0
	}
}

// parkLoop parks the main loop whenever it has nothing to do. It ends with the node.
func (n *Node) parkLoop() {
	for n.pause(time.Second) {
		lastWork := time.Now()
		for idle := true; idle; {
			idle = n.mainLoop.idle() && n.leadsAlone() && n.park(wait.RestTime(lastWork)) && n.pause(parkGap)
		}
	}
}

// leadsAlone reports whether this node is the only member, leads, and has committed all entries.
func (n *Node) leadsAlone() bool {
	return n.raft.State() == hraft.Leader && n.leader.readyIn(n.raft.CurrentTerm()) &&
		len(n.raft.GetConfiguration().Configuration().Servers) == 1 && n.raft.CommitIndex() == n.raft.LastIndex()
}

// park blocks the main loop for at most limit, because the periodic snapshots of hashicorp/raft need it, too.
// It reports whether the node stayed idle. Each shutdown shuts the gate first.
func (n *Node) park(limit time.Duration) (idle bool) {
	trouble, err := n.gate.enter()
	if err != nil {
		return false
	}
	rejection := make(chan hraft.RPCResponse)
	select {
	case n.screened <- hraft.RPC{RespChan: rejection}:
	case <-trouble:
		return false
	}
	select {
	case <-time.After(limit):
		idle = true
	case <-n.mainLoop.recent:
	case <-trouble:
	}
	<-rejection
	return idle
}
