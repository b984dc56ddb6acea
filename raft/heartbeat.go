package raft

import (
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/blobstore/stall"
)

// A heartbeatTransport records when it sent the heartbeats that other nodes answered. VerifyLeader of hashicorp/raft
// counts every answer that arrives after its call, even to a heartbeat that was sent before. After a pause of this
// process, such an answer may be older than the election of a new leader.
type heartbeatTransport struct {
	idTransport
	applied *indexWaiter
	tail    *indexWaiter                  // last index of the log
	newest  *atomic.Pointer[[]*hraft.Log] // see logStore
	wanted  *indexWaiter                  // reached whenever awaited changes
	lost    *indexWaiter                  // reached whenever a heartbeat fails
	asking  atomic.Int64                  // calls of VerifyLeader in progress
	asked   *indexWaiter                  // reached with each of them
	stall   *stall.Watch                  // of the main loop
	heard   atomic.Pointer[leaderContact] // nil before the first heartbeat
	closing chan struct{}                 // closed by Close
	raft    atomic.Pointer[raftState]     // nil before raft runs

	screened chan hraft.RPC // see Node.screen

	silence  time.Duration // after this time without an answer, a node counts as unreachable
	stallMax time.Duration // see stallElections

	requests     atomic.Uint64             // counts the sent requests; unlike the clock, it orders any two
	pinged       atomic.Pointer[time.Time] // see pingMainLoop; nil before the first ping
	transferTerm atomic.Uint64             // the last term in which this node tried to transfer the leadership

	mu      sync.Mutex // guards the fields below
	last    map[hraft.ServerID]heartbeat
	told    map[hraft.ServerID]commitNotice // the last notice that each follower received
	awaited map[hraft.ServerID]uint64       // the commit index that each follower waits for
	failing map[hraft.ServerID]time.Time    // since when all requests to a follower have failed
}

// raftState is the part of *hraft.Raft that a heartbeatTransport needs.
type raftState interface {
	State() hraft.RaftState
	CurrentTerm() uint64
	CommitIndex() uint64
	GetConfiguration() hraft.ConfigurationFuture
}

// A heartbeat is the last one that a node answered without reporting a later term.
type heartbeat struct {
	term   uint64
	sent   time.Time
	number uint64    // of the request; see heartbeatTransport.requests
	first  time.Time // time of the first answered heartbeat since the last silence
	index  uint64    // last index in the log of that node
	steady time.Time // since when all answers were prompt, successful and the same
	lag    logLag
}

// A logLag measures in time how far a follower's log is behind. A few large entries can take minutes over a thin link.
type logLag struct {
	reached time.Time // the follower has all entries that this node had then; zero if unknown
	goal    uint64    // the last index of this node at goalAt
	goalAt  time.Time
}

// next returns the successor of l, for the last indexes of the follower and of this node.
func (l logLag) next(follower, own uint64) logLag {
	now := time.Now()
	switch {
	case follower >= own:
		return logLag{now, own, now}
	case follower >= l.goal:
		return logLag{l.goalAt, own, now}
	}
	return l
}

// steadySilences times heartbeatTransport.silence is how long a follower must be steady to get fewer heartbeats.
const steadySilences = 5

// AppendEntries implements hraft.Transport. A heartbeat is a request without entries.
func (c *heartbeatTransport) AppendEntries(id hraft.ServerID, target hraft.ServerAddress,
	req *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse,
) error {
	var told commitNotice
	if isHeartbeat(req) {
		c.waitForHeartbeat(id, req.Term)
		c.pingMainLoop()
	}
	if c.stall.Exceeds(c.stallMax) {
		return errLogStalled
	}
	if err := c.waitForDemotion(id, req); err != nil {
		return err
	}
	limitCommit(req)
	if !isHeartbeat(req) {
		told = c.waitForNews(id, req, c.lastNotice(id))
	}
	sent, number := time.Now(), c.requests.Add(1)
	err := c.idTransport.AppendEntries(id, target, req, resp)
	c.noteOutage(id, err)
	if err != nil && !isHeartbeat(req) {
		c.waitForReturn(id, req.Term)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !isHeartbeat(req) {
		if err != nil || !resp.Success {
			told = commitNotice{} // the node may have been restarted
		}
		c.told[id] = told
	} else if err != nil {
		c.told[id] = commitNotice{}
		c.lost.advance(0)
	}
	if err != nil {
		return err
	}
	if resp.Term <= req.Term {
		h := c.answered(c.last[id], req.Term, sent, resp)
		h.number = number
		h.lag = c.last[id].lag.next(resp.LastLog, c.tail.index.Load())
		c.last[id] = h
	}
	return nil
}

// answered returns the successor of was, for an answer that has just arrived.
func (c *heartbeatTransport) answered(
	was heartbeat, term uint64, sent time.Time, resp *hraft.AppendEntriesResponse,
) heartbeat {
	h := heartbeat{term: term, sent: sent, first: sent, index: resp.LastLog, steady: sent}
	if sent.Sub(was.sent) <= c.silence {
		h.first = was.first
	}
	prompt := time.Since(was.sent) <= c.silence/3
	if prompt && resp.Success && h.term == was.term && h.index == was.index {
		h.steady = was.steady
	}
	return h
}

// waitForHeartbeat holds back a heartbeat while the last answer of the node is recent. hashicorp/raft sends a heartbeat
// every 50 to 100 ms, while a follower waits at least 500 ms for one. Any other message has the same effect. A read
// needs new answers, so nothing is held back while VerifyLeader waits.
//
// A steady follower gets five messages a second instead of nine. One of them is that of pushEvery.
func (c *heartbeatTransport) waitForHeartbeat(id hraft.ServerID, term uint64) {
	asked := c.asked.advanced()
	for range 2 { // another message may replace one heartbeat, but LiveLeader and pingMainLoop need the next
		last, _ := c.contact(string(id))
		steady := !last.steady.IsZero() && last.sent.Sub(last.steady) >= steadySilences*c.silence
		interval := c.silence / 8
		if steady {
			interval = c.silence * 21 / 100
		}
		pause := interval - time.Since(last.sent)
		if pause <= 0 || last.term != term || c.asking.Load() > 0 {
			return
		}
		select {
		case <-time.After(pause):
		case <-asked:
			return
		case <-c.closing:
			return
		}
		if !steady {
			return
		}
	}
}

// SetHeartbeatHandler implements hraft.Transport. hashicorp/raft handles heartbeats outside its main loop, so that they
// do not wait for the disk. There, a heartbeat may also change the term and the role of this node, while the main loop
// still acts by the old ones. The logs of two nodes can then differ for ever (hashicorp/raft#695). So a heartbeat that
// would change something is only answered. The new leader also sends its first entry, which the main loop handles.
func (c *heartbeatTransport) SetHeartbeatHandler(handle func(hraft.RPC)) {
	c.idTransport.SetHeartbeatHandler(func(rpc hraft.RPC) {
		req, ok := rpc.Command.(*hraft.AppendEntriesRequest)
		raft := c.raft.Load()
		if !ok || raft == nil {
			rpc.Respond(nil, ErrNoLeader)
			return
		}
		term := (*raft).CurrentTerm()
		role := (*raft).State()
		if role == hraft.Shutdown { // connections end a little later
			rpc.Respond(nil, ErrClosed)
			return
		}
		if req.Term >= term {
			c.heard.Store(&leaderContact{string(req.ID), time.Now()})
		}
		if req.Term < term || req.Term == term && role == hraft.Follower {
			handle(rpc)
			return
		}
		// Success only means that this node knows no later term.
		rpc.Respond(&hraft.AppendEntriesResponse{Term: term, LastLog: c.tail.index.Load(), Success: true}, nil)
	})
}

// notify makes a follower learn soon that everything up to index is committed, because it waits for that.
func (c *heartbeatTransport) notify(id string, index uint64) {
	if c == nil {
		return
	}
	c.mu.Lock()
	c.awaited[hraft.ServerID(id)] = max(c.awaited[hraft.ServerID(id)], index)
	c.mu.Unlock()
	c.wanted.advance(index)
}

// awaits reports whether a follower waits for a higher commit index than this.
func (c *heartbeatTransport) awaits(id hraft.ServerID, commit uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.awaited[id] > commit
}

// lastNotice returns the last notice that a follower received, or the zero value if it is unknown.
func (c *heartbeatTransport) lastNotice(id hraft.ServerID) commitNotice {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.told[id]
}

// contact returns the last heartbeat that a node answered, and whether it is recent.
func (c *heartbeatTransport) contact(id string) (h heartbeat, recent bool) {
	if c == nil {
		return heartbeat{}, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	h = c.last[hraft.ServerID(id)]
	return h, time.Since(h.sent) <= c.silence
}

// confirmed reports whether a majority of the voters, including this node, knew no later term than this one when they
// answered a request that is recent.
func (c *heartbeatTransport) confirmed(
	recent func(heartbeat) bool, term uint64, self string, conf hraft.Configuration,
) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	voters, confirmed := 0, 0
	for _, s := range conf.Servers {
		if s.Suffrage != hraft.Voter {
			continue
		}
		voters++
		h := c.last[s.ID]
		if s.ID == hraft.ServerID(self) || h.term == term && recent(h) {
			confirmed++
		}
	}
	return confirmed > voters/2
}
