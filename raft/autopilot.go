package raft

import (
	"context"
	"errors"
	"time"

	hraft "github.com/hashicorp/raft"

	"skerry.dev/skerry/appliance/times"
)

// handAgain is how long an unsuitable leader waits before it transfers leadership again. Without the delay, nodes that
// are all unsuitable would pass it around.
const handAgain = time.Minute

// managesMembers reports whether this node leads and autopilot has something to check: other members, or an address of
// its own that changed.
func (n *Node) managesMembers() bool {
	if n.cfg.Listener == nil || n.raft.State() != hraft.Leader {
		return false
	}
	servers := n.raft.GetConfiguration().Configuration().Servers
	return len(servers) > 1 || len(servers) == 1 && string(servers[0].Address) != n.cfg.Address
}

// autopilot makes at most one change that brings the members closer to Config.Voters.
func (n *Node) autopilot() {
	ctx := closeContext(n.closing)
	now, _ := n.leader.state()
	if !now.Leading {
		return
	}
	if err := n.adjustMembers(ctx, n.Members()); err != nil && ctx.Err() == nil && !errors.Is(err, ErrNoLeader) {
		n.cfg.Log.WarnContext(ctx, "cannot adjust members", "err", err)
	}
}

func (n *Node) adjustMembers(ctx context.Context, members []Member) error {
	self := Server{ID: n.cfg.NodeID, Address: n.cfg.Address}
	// With a roster and other members, the caller decides on all addresses. Config.Address may not work for the others.
	own := n.cfg.Roster == nil || len(members) == 1
	if i := indexOf(members, self.ID); own && i >= 0 && members[i].Address != self.Address {
		return n.UpdateAddress(ctx, self)
	}
	if n.ineligibleLeader() {
		if handed, err := n.stepDown(ctx); handed || err != nil {
			return err
		}
	}
	if n.cfg.Roster == nil || n.gate.err() != nil {
		return nil
	}
	switch s := plan(n.candidates(members), n.cfg.Voters.Max); {
	case s.promote != "":
		return n.Promote(ctx, s.promote)
	case s.demote != "":
		return n.Demote(ctx, s.demote)
	}
	return nil
}

// ineligibleLeader reports whether another node should lead. If this node cannot write, another one may be able to.
func (n *Node) ineligibleLeader() bool {
	t := n.serverInfo(n.cfg.NodeID)
	return n.cfg.Witness || t.Witness || t.Ineligible || t.Unhealthy || n.gate.err() != nil
}

// stepDown transfers leadership if there is a better candidate. It reports whether it tried.
func (n *Node) stepDown(ctx context.Context) (handed bool, err error) {
	target, ok := n.transferTarget()
	if !ok || n.serverInfo(target.ID).Witness || time.Since(n.handed) < handAgain {
		return false, nil
	}
	n.handed = time.Now()
	return true, n.Transfer(ctx, target.ID)
}

// candidates returns the members with the facts that plan needs.
func (n *Node) candidates(members []Member) []voterCandidate {
	all := make([]voterCandidate, 0, len(members))
	last := n.raft.LastIndex()
	for _, m := range members {
		c := voterCandidate{Member: m, stable: m.ID == n.cfg.NodeID}
		if n.cfg.Roster != nil {
			c.ServerInfo, c.known = n.cfg.Roster.ServerInfo(m.ID)
		}
		if !c.stable {
			h, recent := n.heartbeats.contact(m.ID)
			now, _ := n.leader.state()
			caughtUp := h.index+lagMax >= last && (m.Voter || time.Since(h.lag.reached) <= lagTimeMax)
			c.stable = recent && caughtUp && time.Since(h.first) >= n.cfg.Voters.Stable
			// While another node led, this node sent no heartbeats. So the time counts from the start of its leadership.
			c.failed = time.Since(times.Later(h.sent, now.Since)) > n.cfg.Voters.Failed
		}
		all = append(all, c)
	}
	return all
}

// serverInfo returns what the roster knows of a server, or the zero value.
func (n *Node) serverInfo(id string) ServerInfo {
	if n.cfg.Roster == nil {
		return ServerInfo{}
	}
	t, _ := n.cfg.Roster.ServerInfo(id)
	return t
}
