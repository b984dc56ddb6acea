package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"skerry.dev/skerry/appliance/api/problem"
)

// An unused registry with peers may still be given up (giveup.go). Until that is decided, its node must not act as a
// registry: clients would miss their images, and a mirror or a push would make it a rival of the real one (ADR 232).
//
// The wait begins only in Open. It ends when all peers have responded and none has another registry, or when the
// registry becomes used. That takes a joining node, or a change through the local socket.

// ErrUndecided is the result of [Cluster.Undecided]. Clients get it without a login, so it names no nodes.
var ErrUndecided = errors.New("this node is new, and waits for its peers; start them, or use another node")

// A peerWait is the wait of an undecided node.
type peerWait struct {
	cause atomic.Pointer[string] // never nil
	ended chan struct{}
}

// beginWait makes this node undecided.
func (c *Cluster) beginWait() {
	w := &peerWait{ended: make(chan struct{})}
	w.cause.Store(new("they have not responded yet"))
	c.peerWait.Store(w)
}

// endWait lets this node act as a registry. Further calls do nothing.
func (c *Cluster) endWait() {
	if w := c.peerWait.Swap(nil); w != nil {
		close(w.ended)
	}
}

// Undecided returns [ErrUndecided] while this node does not know whether its registry stays. It reads only memory.
func (c *Cluster) Undecided() error {
	if c.peerWait.Load() != nil {
		return ErrUndecided
	}
	return nil
}

// AwaitDecision blocks while this node is undecided. It returns false if ctx ends during the wait.
func (c *Cluster) AwaitDecision(ctx context.Context) bool {
	w := c.peerWait.Load()
	if w == nil {
		return true
	}
	select {
	case <-w.ended:
		return true
	case <-ctx.Done():
		return false
	}
}

// waitProblems returns the problem of an undecided node.
func (c *Cluster) waitProblems() []problem.Problem {
	w := c.peerWait.Load()
	if w == nil {
		return nil
	}
	return problem.ClusterIncomplete.If("This registry is unused, and waits for its peers: " + *w.cause.Load() +
		". Start the peers. To use this node without them, remove the settings peers and expect, and restart it")
}

// neverJoinedProblems warns if the registry has never had as many nodes as its settings expect. Removed nodes count.
// Pods are left out, because their StatefulSet decides their number.
func (c *Cluster) neverJoinedProblems() []problem.Problem {
	if _, isPod := c.pod(); isPod || !c.asksPeers() {
		return nil
	}
	joined, expected := len(c.db.Nodes()), c.Settings.Peers.Expected()
	if joined == 0 || joined >= expected { // 0 until this node is registered
		return nil
	}
	return problem.ClusterIncomplete.If(fmt.Sprintf("This registry has %d of %d expected nodes. The other peers have "+
		"never joined, and may have another registry. Start them, or correct the settings peers and expect",
		joined, expected))
}
