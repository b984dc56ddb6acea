package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// removeMax is how long the removal of a node may take.
const removeMax = 10 * time.Second

// Operator returns the part of the control API that manages the nodes.
func (m *Manager) Operator() api.ClusterOperator { return operator{m} }

// operator implements the part of the control API that manages the nodes.
type operator struct{ *Manager }

var _ api.ClusterOperator = operator{}

// Members implements [api.ClusterOperator].
func (o operator) Members(context.Context) ([]api.Member, error) {
	votes := map[string]raft.Member{}
	for _, m := range o.Raft.Members() {
		votes[m.ID] = m
	}
	all := []api.Member{}
	for _, n := range o.Meta.Nodes() {
		if n.Gone() {
			continue
		}
		vote := votes[n.Server]
		m := api.Member{
			ID: uint16(n.ID), Name: n.Name, Server: n.Server, Zone: n.Zone, Address: n.Address, Role: string(n.Role),
			State: string(n.State), Voter: vote.Voter, Leader: vote.Leader, Here: n.Server == o.Server,
			Version: n.Version, Joined: n.Joined, Capacity: n.Capacity,
		}
		o.Nodes.AddStatus(&m, n)
		all = append(all, m)
	}
	return all, nil
}

// CheckMembers implements [api.ClusterOperator].
func (o operator) CheckMembers(ctx context.Context) ([]api.Member, error) {
	all, err := o.Members(ctx)
	if err != nil {
		return nil, err
	}
	o.Nodes.AddReadiness(ctx, all)
	return all, nil
}

// RemoveMember implements [api.ClusterOperator].
func (o operator) RemoveMember(ctx context.Context, name string, force bool, actor string) error {
	n, err := o.memberNamed(name)
	if err != nil {
		return err
	}
	if len(o.Nodes.Others()) == 0 {
		return fmt.Errorf("%w: node %s is the only one, and cannot be removed", api.ErrInvalid, n.Name)
	}
	if !force {
		if err := o.removable(n); err != nil {
			return err
		}
	}
	if err := o.Meta.SetNodeState(ctx, n.ID, meta.NodeGone, actor); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, removeMax)
	defer cancel()
	if err := o.waitRemoved(ctx, n.Server); err != nil {
		return fmt.Errorf("node %s is removed, but still has a vote; let it run until skerry cluster members shows "+
			"that it has none: %w", n.Name, err)
	}
	return nil
}

// DrainMember implements [api.ClusterOperator].
func (o operator) DrainMember(ctx context.Context, name string, back bool, actor string) error {
	n, err := o.memberNamed(name)
	if err != nil {
		return err
	}
	state := meta.NodeDraining
	if back {
		state = meta.NodeActive
	}
	return o.Meta.SetNodeState(ctx, n.ID, state, actor)
}

// Digest implements [api.ClusterOperator].
func (o operator) Digest(ctx context.Context) (api.MetaDigest, error) {
	sum, index, err := o.Meta.Digest(ctx)
	return api.MetaDigest{Index: index, Digest: sum}, err
}

// AcceptClock implements [api.ClusterOperator].
func (o operator) AcceptClock(ctx context.Context, actor string) error {
	return o.Config.AcceptClock(ctx, actor)
}

// Claim implements [api.ClusterOperator].
func (o operator) Claim(ctx context.Context) error { return o.Config.Claim(ctx) }

// Invite implements [api.ClusterOperator].
func (o operator) Invite(ctx context.Context, ends time.Time, actor string) (string, error) {
	if o.Alone {
		return "", fmt.Errorf("%w: %w", api.ErrInvalid, cluster.ErrAlone)
	}
	if ends = o.Clock.Ends(ends, actor); ends.IsZero() || !ends.After(o.Clock.Latest()) {
		return "", fmt.Errorf("%w: the expiry of a token must be in the future", api.ErrInvalid)
	}
	hash, err := o.Peers.CAHash()
	if err != nil {
		return "", err
	}
	token, invitation := peer.NewToken(hash, actor, ends)
	invitation.Created = o.Clock.Latest()
	b, err := invitation.Encode()
	if err != nil {
		return "", fmt.Errorf("make token: %w", err)
	}
	return token.String(), o.Meta.PutSecret(ctx, inviteName+token.ID, b)
}

// Invitations implements [api.ClusterOperator].
func (o operator) Invitations(context.Context) ([]api.Invitation, error) {
	names, err := o.Meta.Secrets(inviteName)
	all := []api.Invitation{}
	for _, name := range names {
		b, err := o.Meta.Secret(name)
		if errors.Is(err, meta.ErrNotFound) {
			continue // revoked just now
		}
		if err != nil {
			return nil, err
		}
		i, err := peer.ParseInvitation(b)
		if err != nil {
			return nil, err
		}
		all = append(all, api.Invitation{
			ID: strings.TrimPrefix(name, inviteName), Actor: i.By,
			Expires: i.Expires, Expired: o.Clock.Latest().After(i.Expires),
		})
	}
	return all, err
}

// RevokeInvitation implements [api.ClusterOperator].
func (o operator) RevokeInvitation(ctx context.Context, id, _ string) error {
	return o.Meta.DeleteSecret(ctx, inviteName+id)
}

// memberNamed returns the node with this name or server ID. It ignores removed nodes.
func (m *Manager) memberNamed(name string) (meta.Node, error) {
	var found []meta.Node
	for _, n := range m.Meta.Nodes() {
		if !n.Gone() && (n.Name == name || n.Server == name) {
			found = append(found, n)
		}
	}
	switch len(found) {
	case 0:
		return meta.Node{}, fmt.Errorf("%w: there is no node %q; skerry cluster members lists them", api.ErrInvalid, name)
	case 1:
		return found[0], nil
	}
	return meta.Node{}, fmt.Errorf("%w: %d nodes have the name %q; give the server ID of one, which "+
		"skerry cluster members -o json shows", api.ErrInvalid, len(found), name)
}

// removable returns an error if node n has the only copy of a blob.
func (m *Manager) removable(n meta.Node) error {
	for after := uint64(0); ; {
		page, err := m.Meta.CopiesAfter(after, copiesPage)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, c := range page {
			if slices.Contains(c.Holders, n.ID) && len(c.Holders) == 1 {
				return fmt.Errorf("%w: node %s has the only copy of blob %s, and perhaps of others; run skerry cluster "+
					"drain %s first and wait, or remove the node with --force if its disk is lost",
					api.ErrConflict, n.Name, c.Digest, plain.Command(n.Name))
			}
			after = c.ID
		}
	}
}

// copiesPage is the number of blobs that are read in one transaction.
const copiesPage = 1000
