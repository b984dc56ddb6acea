package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	hraft "github.com/hashicorp/raft"
)

// A Member is a server of the cluster. Only the leader knows LastContact, LastIndex and Reachable of other members.
type Member struct {
	Server
	Voter  bool // counts for the majority; other members only follow
	Leader bool

	LastContact time.Time // when the leader sent the last heartbeat that this member answered; zero if not known
	LastIndex   uint64    // last index of its log at that time; 0 if not known
	Reachable   bool      // that was recent; always true for this node itself
}

// Members returns the servers of the newest configuration, sorted by ID.
func (n *Node) Members() []Member {
	conf := n.raft.GetConfiguration().Configuration()
	_, leader := n.raft.LeaderWithID()
	leading := n.raft.State() == hraft.Leader
	members := make([]Member, 0, len(conf.Servers))
	for _, s := range conf.Servers {
		m := Member{
			ID: string(s.ID), Address: string(s.Address),
			Voter:  s.Suffrage == hraft.Voter,
			Leader: s.ID == leader,
		}
		if m.ID == n.cfg.NodeID {
			m.Reachable = true
			m.LastIndex = n.raft.LastIndex()
		} else if leading {
			h, recent := n.heartbeats.contact(m.ID)
			m.LastContact = h.sent
			m.LastIndex = h.index
			m.Reachable = recent
		}
		members = append(members, m)
	}
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
	return members
}

// AddNonvoter adds a server that follows without a vote. If the server is a member already, it keeps its vote, and
// only its address changes.
//
// This method and all others that change members work only on the leader; elsewhere they return ErrNoLeader. If they
// return nil, the change is committed. If they return ErrOutcomeUnknown, it may still happen. AddNonvoter returns
// ErrAddressInUse if another member has the address.
func (n *Node) AddNonvoter(ctx context.Context, s Server) error {
	return n.change(ctx, "add "+s.ID, func(now []Member) (memberChangeFunc, error) {
		if i := indexOf(now, s.ID); i >= 0 && now[i].Address == s.Address {
			return nil, nil
		}
		return n.setAddress(now, s)
	})
}

// UpdateAddress changes the address at which a member is dialed. It returns ErrNotMember if the server is not a
// member, and ErrAddressInUse if another member has the address.
func (n *Node) UpdateAddress(ctx context.Context, s Server) error {
	return n.change(ctx, "update address of "+s.ID, func(now []Member) (memberChangeFunc, error) {
		i := indexOf(now, s.ID)
		if i < 0 {
			return nil, ErrNotMember
		}
		if now[i].Address == s.Address {
			return nil, nil
		}
		return n.setAddress(now, s)
	})
}

// setAddress adds a server or changes its address. hashicorp/raft does not change an existing vote.
func (n *Node) setAddress(now []Member, s Server) (memberChangeFunc, error) {
	for _, m := range now {
		if m.Address == s.Address && m.ID != s.ID {
			return nil, fmt.Errorf("%w: %s belongs to %s", ErrAddressInUse, s.Address, m.ID)
		}
	}
	return func(timeout time.Duration) hraft.Future {
		return n.raft.AddNonvoter(hraft.ServerID(s.ID), hraft.ServerAddress(s.Address), 0, timeout)
	}, nil
}

// Promote gives a member a vote. It returns ErrNotMember if the server is not a member. It returns ErrQuorum if the
// cluster would then have no majority that the leader can reach.
func (n *Node) Promote(ctx context.Context, id string) error {
	if err := n.waitCaughtUp(ctx); err != nil {
		return fmt.Errorf("promote %s: %w", id, err)
	}
	return n.change(ctx, "promote "+id, func(now []Member) (memberChangeFunc, error) {
		i := indexOf(now, id)
		if i < 0 {
			return nil, ErrNotMember
		}
		if now[i].Voter {
			return nil, nil
		}
		now[i].Voter = true
		if err := checkQuorum(now); err != nil {
			return nil, err
		}
		return func(timeout time.Duration) hraft.Future {
			return n.raft.AddVoter(hraft.ServerID(id), hraft.ServerAddress(now[i].Address), 0, timeout)
		}, nil
	})
}

// waitCaughtUp waits until a majority of the voters has the whole log, so that they learn of the next entry within one
// message. Otherwise the leader and the new voter could commit the promotion alone. If the leader were then lost, no
// node could be elected. hashicorp/raft refuses its vote to a server that is not a voter in its own log. And the new
// voter refuses its vote to a node with a shorter log.
func (n *Node) waitCaughtUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, enqueueMax)
	defer cancel()
	trouble, err := n.gate.enter()
	if err != nil {
		return err
	}
	_, err = n.await(ctx, trouble, n.raft.Barrier)
	switch {
	case errors.Is(err, errRejecting):
		return n.troubleOr(ErrNoLeader)
	case errors.Is(err, ErrOutcomeUnknown): // a barrier has no outcome
		return fmt.Errorf("%w: no quorum of voters responds", ErrNoLeader)
	}
	return err
}

// Demote takes the vote from a member, which continues to follow. If the member is the leader, it steps down when the
// change is committed. Demote returns ErrNotMember if the server is not a member. It returns ErrQuorum if the cluster
// would then have no majority that the leader can reach.
func (n *Node) Demote(ctx context.Context, id string) error {
	return n.change(ctx, "demote "+id, func(now []Member) (memberChangeFunc, error) {
		i := indexOf(now, id)
		if i < 0 {
			return nil, ErrNotMember
		}
		if !now[i].Voter {
			return nil, nil
		}
		now[i].Voter = false
		if err := checkQuorum(now); err != nil {
			return nil, err
		}
		return func(timeout time.Duration) hraft.Future {
			return n.raft.DemoteVoter(hraft.ServerID(id), 0, timeout)
		}, nil
	})
}

// Remove removes a server from the cluster. It returns nil if the server is not a member. A removed server must not
// come back with its old disk. Remove returns ErrQuorum if the cluster would then have no majority that the leader can
// reach.
func (n *Node) Remove(ctx context.Context, id string) error {
	return n.change(ctx, "remove "+id, func(now []Member) (memberChangeFunc, error) {
		i := indexOf(now, id)
		if i < 0 {
			return nil, nil
		}
		if err := checkQuorum(slices.Delete(now, i, i+1)); err != nil {
			return nil, err
		}
		return func(timeout time.Duration) hraft.Future {
			return n.raft.RemoveServer(hraft.ServerID(id), 0, timeout)
		}, nil
	})
}

// A memberChangeFunc begins a change of the members. The timeout limits how long the change may wait until
// hashicorp/raft begins it.
type memberChangeFunc func(timeout time.Duration) hraft.Future

// change commits one change of the members. The function plan checks the current members; it returns nil if nothing
// has to be changed.
func (n *Node) change(ctx context.Context, what string, plan func([]Member) (memberChangeFunc, error)) error {
	ctx, cancel := context.WithTimeout(ctx, enqueueMax)
	defer cancel()
	n.changing <- struct{}{}
	defer func() { <-n.changing }()
	news, err := n.changeLocked(ctx, plan)
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	if !news {
		return nil
	}
	n.cfg.Log.InfoContext(ctx, "members changed", "change", what)
	select {
	case n.changed <- struct{}{}:
	default: // the last value was not received yet
	}
	return nil
}

func (n *Node) changeLocked(ctx context.Context, plan func([]Member) (memberChangeFunc, error)) (news bool, err error) {
	trouble, err := n.gate.enter()
	if err != nil {
		return false, err
	}
	if n.raft.State() != hraft.Leader {
		return false, ErrNoLeader
	}
	begin, err := plan(n.Members())
	if err != nil || begin == nil {
		return false, err
	}
	_, err = n.await(ctx, trouble, begin)
	if errors.Is(err, errRejecting) {
		err = n.troubleOr(ErrOutcomeUnknown)
	}
	return err == nil, err
}

// checkQuorum returns ErrQuorum if the leader cannot reach a majority of the voters among members.
func checkQuorum(members []Member) error {
	voters, there := 0, 0
	for _, m := range members {
		if m.Voter {
			voters++
			if m.Reachable {
				there++
			}
		}
	}
	if there <= voters/2 {
		return fmt.Errorf("%w: only %d of %d voters can be reached", ErrQuorum, there, voters)
	}
	return nil
}

func indexOf(members []Member, id string) int {
	return slices.IndexFunc(members, func(m Member) bool { return m.ID == id })
}
