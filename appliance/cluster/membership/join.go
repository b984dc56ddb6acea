package membership

import (
	"context"
	"errors"
	"fmt"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// joinHandler answers nodes that ask to join.
type joinHandler struct{ *Manager }

var _ peer.JoinBackend = joinHandler{}

// Leader implements [peer.JoinBackend].
func (j joinHandler) Leader(context.Context) (peer.Node, bool, error) {
	now, _ := j.Raft.Leadership()
	if now.Leader.ID == "" {
		return peer.Node{}, false, raft.ErrNoLeader
	}
	return peer.Node{Server: now.Leader.ID, Address: now.Leader.Address}, now.Leading, nil
}

// Invitation implements [peer.JoinBackend].
func (j joinHandler) Invitation(ctx context.Context, id string) (peer.Invitation, error) {
	if err := j.Raft.ReadIndex(ctx); err != nil {
		return peer.Invitation{}, err
	}
	b, err := j.Meta.Secret(inviteName + id)
	if errors.Is(err, meta.ErrNotFound) {
		return peer.Invitation{}, fmt.Errorf("%w; make a new one with skerry cluster token create", peer.ErrTokenUnknown)
	}
	if err != nil {
		return peer.Invitation{}, err
	}
	return peer.ParseInvitation(b)
}

// Register implements [peer.JoinBackend].
func (j joinHandler) Register(ctx context.Context, m peer.Member, by string) (uint16, error) {
	n := meta.Node{
		Server: m.Server, Name: m.Name, Zone: m.Zone, Address: m.Address, Role: meta.NodeRole(m.Role),
		Version: m.Version, Level: m.Level, Capacity: m.Capacity,
	}
	if m.Level < meta.BaseLevel { // the cluster may not be raised to that level yet
		return 0, tooOldError(m.Version)
	}
	have, err := j.Meta.Node(m.Server)
	if err == nil && have.Gone() {
		return 0, cluster.ErrNodeRemoved
	}
	if err := j.CheckLocation(m.Place); err != nil {
		return 0, err
	}
	for _, other := range j.Meta.Nodes() {
		if !other.Gone() && other.Server != m.Server && (other.Name == m.Name || other.Address == m.Address) {
			return 0, j.conflictError(ctx, other)
		}
	}
	id, err := j.Meta.PutNode(ctx, n, by)
	if errors.Is(err, meta.ErrLevel) {
		err = tooOldError(m.Version)
	}
	return uint16(id), err
}

func tooOldError(version string) error {
	return fmt.Errorf("%w: version %s is too old for this cluster; install the version of the other nodes",
		meta.ErrLevel, version)
}

// conflictError returns the error for a node that wants to join with the name or the address of the member n. It
// advises to remove n only if n does not answer.
func (j joinHandler) conflictError(ctx context.Context, n meta.Node) error {
	const rename = "start the new node with --node and a name of its own, and with --advertise and an address of its own"
	if n.Server != j.Server {
		j.Nodes.Poll(ctx, n)
	}
	if !j.Nodes.PollFailed(n.ID) {
		return fmt.Errorf("%w: there is already a node %s at %s, and it runs; %s",
			raft.ErrAddressInUse, n.Name, n.Address, rename)
	}
	return fmt.Errorf("%w: there is already a node %s at %s; if its disk is lost, remove it with "+
		"skerry cluster remove %s on another node; otherwise %s",
		raft.ErrAddressInUse, n.Name, n.Address, plain.Command(n.Name), rename)
}

// AddNonvoter implements [peer.JoinBackend]. It first updates the members, because a removed node may still have the
// same address.
func (j joinHandler) AddNonvoter(ctx context.Context, n peer.Node) error {
	if err := j.updateVoters(ctx); err != nil {
		return err
	}
	return j.Raft.AddNonvoter(ctx, raft.Server{ID: n.Server, Address: n.Address})
}

// Members implements [peer.JoinBackend].
func (j joinHandler) Members(context.Context) (all []peer.Member, err error) {
	for _, n := range j.Meta.Nodes() {
		if !n.Gone() {
			all = append(all, peer.Member{
				ID: uint16(n.ID), Server: n.Server, Name: n.Name, Zone: n.Zone, Address: n.Address, Role: string(n.Role),
				Version: n.Version, Level: n.Level, Capacity: n.Capacity,
			})
		}
	}
	return all, nil
}

// Authority implements [peer.JoinBackend].
func (j joinHandler) Authority() (cert, key []byte, err error) { return j.Peers.Authority() }

// ClusterID implements [peer.JoinBackend].
func (j joinHandler) ClusterID() string { return j.Config.ClusterID() }

// inviteName is the prefix of the secrets that hold invitations.
const inviteName = "join/"
