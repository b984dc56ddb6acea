package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// A client's write waits electionMax for a leader. After that, it waits only while a quorum responds (ADR 233).
const (
	// leaderWaitMax limits that wait.
	leaderWaitMax = 10 * time.Second
	// surveyMax is how long the other voters have to respond, and surveyEvery is the pause until they are asked again.
	surveyMax, surveyEvery = time.Second, 500 * time.Millisecond
	// surveyAhead is how long before the end of the least wait the first survey begins, so that it adds no time.
	surveyAhead = surveyMax + 200*time.Millisecond
)

// A leaderWait lets writes outlast an election.
type leaderWait struct {
	readIndex func(context.Context) error // see [raft.Node.ReadIndex]
	hasQuorum func(context.Context) bool  // whether waiting can help
	latency   func() time.Duration        // to the nearest other node
}

func (c *Cluster) leaderWait() leaderWait {
	return leaderWait{c.Node.ReadIndex, c.hasQuorum, c.leastLatency}
}

// leastLatency returns the shortest time that another node took for its last poll, or 0 if no poll has succeeded.
func (c *Cluster) leastLatency() time.Duration {
	var latencies []time.Duration
	for _, n := range c.Others() {
		if seen := c.statusOf(n.Server); seen.cause == nil && seen.Latency > 0 {
			latencies = append(latencies, seen.Latency)
		}
	}
	if len(latencies) == 0 {
		return 0
	}
	return slices.Min(latencies)
}

// ConfirmWhileQuorum is [Cluster.Confirm] without a time limit. It fails if no quorum responds.
func (c *Cluster) ConfirmWhileQuorum(ctx context.Context) error {
	return c.leaderWait().whileQuorum(ctx, electionMax)
}

// whileQuorum returns nil when a leader has confirmed that this node is up to date. It waits at least for grace.
func (w leaderWait) whileQuorum(ctx context.Context, grace time.Duration) error {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)

	// On a congested line, the voters miss the survey, and the leader's confirmation is still on its way.
	if w.latency() >= surveyMax/2 {
		grace += CallMax - electionMax
	}

	earliest := time.Now().Add(grace)
	slow := time.AfterFunc(grace-surveyAhead, func() { // ends with the wait
		for w.hasQuorum(ctx) {
			if !wait.For(ctx, surveyEvery) {
				return
			}
		}
		wait.For(ctx, time.Until(earliest))
		giveUp(raft.ErrNoLeader)
	})
	defer slow.Stop()

	err := w.readIndex(ctx)
	if err != nil && errors.Is(context.Cause(ctx), raft.ErrNoLeader) {
		return fmt.Errorf("%w: %w", meta.ErrUnavailable, raft.ErrNoLeader)
	}
	return err
}

// confirm is whileQuorum for a write that has waited since begun. At leaderWaitMax, it returns [meta.ErrElection].
func (w leaderWait) confirm(ctx context.Context, begun time.Time) error {
	limited, cancel := context.WithDeadline(ctx, begun.Add(leaderWaitMax))
	defer cancel()

	err := w.whileQuorum(limited, electionMax-time.Since(begun))
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", meta.ErrElection, err)
	}
	return err
}

// An electionProposer lets the commands of [meta.OutlastElections] wait for the next leader.
type electionProposer struct {
	meta.Proposer
	wait leaderWait
}

// Propose implements [meta.Proposer]. It repeats only a command that has certainly not entered the log. If the result
// is unknown, it catches up with the next leader, so that the caller can look for the command's effect.
func (p electionProposer) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if !meta.OutlastsElections(ctx) {
		return p.Proposer.Propose(ctx, command)
	}

	begun := time.Now()
	var hadNoQuorum atomic.Bool
	early := time.AfterFunc(electionMax-surveyAhead, func() { hadNoQuorum.Store(!p.wait.hasQuorum(ctx)) })
	defer early.Stop()

	for {
		result, err := p.Proposer.Propose(ctx, command)
		unknown := errors.Is(err, raft.ErrOutcomeUnknown)
		if !unknown && !errors.Is(err, raft.ErrNoLeader) {
			return result, err
		}
		if recent := time.Since(begun) < electionMax+surveyMax; recent && hadNoQuorum.Load() {
			return nil, err
		}

		if unknown && time.Since(begun) > electionMax { // the time with a stalled leader does not shorten the wait
			begun = time.Now().Add(-electionMax)
		}
		waited := p.wait.confirm(ctx, begun)
		if waited != nil && !errors.Is(waited, meta.ErrElection) {
			return nil, err
		}
		if unknown || time.Since(begun) >= leaderWaitMax {
			return nil, fmt.Errorf("%w: %w", meta.ErrElection, err)
		}
	}
}

// hasQuorum reports whether this node has a leader, or can expect one. It asks the other voters, because the last poll
// may be older than their failure.
func (c *Cluster) hasQuorum(ctx context.Context) bool {
	if c.SingleNode() || c.canCatchUp(time.Now().Add(-surveyEvery)) {
		return true
	}

	begun := time.Now()
	voters, responding := c.surveyVoters(ctx)
	if c.canCatchUp(begun) { // heartbeats are rare on a congested line
		return true
	}
	if followOneLeader(voters, responding) { // the nodes notice the start and the end of an election at different times
		wait.For(ctx, surveyMax)
		voters, responding = c.surveyVoters(ctx)
	}
	if followOneLeader(voters, responding) {
		return c.canCatchUp(time.Time{}) // otherwise this node is cut off from the leader
	}
	return len(responding) > voters/2
}

// surveyVoters returns the number of voters, and the states of those that respond and are healthy.
func (c *Cluster) surveyVoters(ctx context.Context) (voters int, responding []peer.Status) {
	votes := map[string]bool{}
	for _, m := range c.Node.Members() {
		if m.Voter {
			votes[m.ID] = true
		}
	}
	if votes[c.Server] {
		responding = append(responding, peer.Status{}) // this node has no leader that works
	}

	var mu sync.Mutex // guards responding
	c.Broadcast(ctx, surveyMax, func(ctx context.Context, n meta.Node) error {
		if !votes[n.Server] {
			return nil
		}
		s, err := c.Client.Status(ctx, PeerOf(n))
		if err == nil && !s.Unhealthy {
			mu.Lock()
			defer mu.Unlock()
			responding = append(responding, s)
		}
		return err
	})
	return len(votes), responding
}

// followOneLeader reports whether a quorum of the voters has the same leader.
func followOneLeader(voters int, states []peer.Status) bool {
	followers := map[string]int{}
	for _, s := range states {
		followers[s.Leader]++
		if s.Leader != "" && followers[s.Leader] > voters/2 {
			return true
		}
	}
	return false
}
