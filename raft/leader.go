package raft

import (
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
)

// Leadership describes who leads, as far as this node knows.
type Leadership struct {
	Leader  Server    // zero if there is no leader
	Leading bool      // this node leads and has applied everything before its term, so it accepts commands
	Since   time.Time // time of the last change
}

// A leaderTracker has the current Leadership and reports its changes.
type leaderTracker struct {
	mu      sync.Mutex // guards the fields below
	now     Leadership
	term    uint64 // term in which this node became ready to lead; 0 if it does not lead
	changed chan struct{}

	start atomic.Pointer[termStart] // of the last term in which this node became ready; needs no lock
}

// A termStart has the first index of a term.
type termStart struct{ term, index uint64 }

func newLeader() *leaderTracker {
	return &leaderTracker{now: Leadership{Since: time.Now()}, changed: make(chan struct{})}
}

// set records the leader. If this node leads and is ready, term is its term; otherwise term is 0. It reports whether
// this is a change.
func (l *leaderTracker) set(id Server, term uint64) (news bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.term = term
	if l.now.Leader == id && l.now.Leading == (term > 0) {
		return false
	}
	l.now = Leadership{Leader: id, Leading: term > 0, Since: time.Now()}
	close(l.changed)
	l.changed = make(chan struct{})
	return true
}

func (l *leaderTracker) state() (now Leadership, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now, l.changed
}

// readyIn reports whether this node leads in this term and has applied everything that former leaders committed.
func (l *leaderTracker) readyIn(term uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term == term
}

// Leadership returns who leads, and a channel that is closed when this changes.
func (n *Node) Leadership() (now Leadership, changed <-chan struct{}) { return n.leader.state() }

// Term returns the present term. If this node leads and is ready, all entries of earlier terms are below first, and no
// command of this term is. Otherwise first is 0.
func (n *Node) Term() (term, first uint64) {
	term = n.raft.CurrentTerm()
	if start := n.leader.start.Load(); start != nil && start.term == term && n.leader.readyIn(term) {
		return term, start.index
	}
	return term, 0
}

// watch follows changes of the leader. It also helps a single node to recover after its disk was full, and runs
// autopilot on a leader. It begins in Start and ends in Close.
func (n *Node) watch(changes <-chan hraft.Observation, care func()) {
	defer n.watching.Done()
	n.noteLeader() // changes before the observer was registered
	var again, ready, due <-chan time.Time
	cared := make(chan struct{}, 1)
	for caring := false; ; {
		again = nil
		if n.needsRecovery() {
			again = time.After(roomEvery)
		}
		ready = nil
		if n.leadsUnready() {
			ready = time.After(retryEvery)
		}
		if due == nil && !caring && n.managesMembers() {
			due = time.After(2 * n.cfg.Election)
		}
		select {
		case <-changes:
			n.noteLeader()
		case <-ready:
			n.noteLeader()
		case <-n.changed:
		case <-n.logs.grown:
			go n.cutLog() // ends with raft; it must not block this loop
		case <-again:
			n.recoverLeadership()
		case <-due:
			due, caring = nil, true
			n.watching.Go(func() { // ends with the node
				care()
				cared <- struct{}{}
			})
		case <-cared:
			caring = false
		case <-n.closing:
			return
		}
	}
}

// needsRecovery reports whether only recoverLeadership can help this node. A leader whose log is full is about to step
// down, which may not be visible yet. So a full log is checked first.
func (n *Node) needsRecovery() bool {
	if n.Halted() != nil {
		return false
	}
	if n.gate.has(logFull) {
		return true
	}
	return n.raft.State() != hraft.Leader && soleVoter(n.raft.GetConfiguration().Configuration(), n.cfg.NodeID)
}

// leadsUnready reports whether noteLeader has failed on a leader. hashicorp/raft refuses the barrier during an attempt
// to transfer the leadership. If the attempt fails, the node leads on without another observation.
func (n *Node) leadsUnready() bool {
	return n.raft.State() == hraft.Leader && !n.leader.readyIn(n.raft.CurrentTerm())
}

// recoverLeadership lets a single node lead again as soon as there is room, without waiting for an election. It also
// repeats a failed campaign.
func (n *Node) recoverLeadership() {
	if n.raft.State() != hraft.Leader && !n.gate.has(voteLost) && (!n.gate.has(logFull) || n.logs.recover() == nil) {
		n.campaign()
	}
}

// noteLeader records the current leader. If it is this node, it accepts commands after it has applied everything that
// former leaders committed.
func (n *Node) noteLeader() {
	n.rejected.Store(nil) // it was about the former leader
	address, id := n.raft.LeaderWithID()
	to := Server{ID: string(id), Address: string(address)}
	if to.ID == n.cfg.NodeID && n.raft.State() != hraft.Leader {
		to = Server{} // it has just stepped down
	}
	if to.ID != n.cfg.NodeID {
		if n.leader.set(to, 0) {
			n.cfg.Log.Info("leader changed", "leader", to.ID)
		}
		return
	}
	term := n.raft.CurrentTerm()
	if n.leader.readyIn(term) {
		return
	}
	n.leader.set(to, 0)
	done := make(chan error, 1)
	go func() { // ends with the barrier or the node
		barrier := n.raft.Barrier(0)
		err := untilClosed(barrier, n.closing).Error()
		if entry, is := barrier.(hraft.IndexFuture); is && err == nil {
			n.leader.start.Store(&termStart{term, entry.Index() - 1}) // each term begins with an empty entry
		}
		done <- err
	}()
	select {
	case err := <-done:
		// Only a barrier of the same term proves that.
		if err == nil && n.raft.CurrentTerm() == term && n.leader.set(to, term) {
			n.cfg.Log.Info("this node leads", "term", term, "index", n.raft.AppliedIndex())
		}
	case <-n.closing:
	}
}

// campaign makes a node that is the only voter lead at once. Otherwise it would wait as long as other nodes need to
// answer. The node sends itself the message with which a leader transfers its leadership. If that fails, the ordinary
// election follows.
func (n *Node) campaign() {
	if n.raft.State() == hraft.Leader || !soleVoter(n.raft.GetConfiguration().Configuration(), n.cfg.NodeID) {
		return
	}
	id := hraft.ServerID(n.cfg.NodeID)
	address := n.transport.LocalAddr()
	req := &hraft.TimeoutNowRequest{
		ProtocolVersion: hraft.ProtocolVersionMax,
		ID:              []byte(id),
		Addr:            n.transport.EncodePeer(id, address),
	}
	if err := n.transport.TimeoutNow(id, address, req, &hraft.TimeoutNowResponse{}); err != nil {
		n.cfg.Log.Debug("cannot start election immediately", "err", err)
	}
}
