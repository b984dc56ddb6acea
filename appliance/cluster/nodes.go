package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
	"skerry.dev/skerry/tls"
)

// Self returns the number of this node. After a join it is known before the metadata arrives.
func (c *Cluster) Self() meta.NodeID {
	if n, err := c.db.Node(c.Server); err == nil {
		return n.ID
	}
	if c.Member != nil {
		return c.Member.Node
	}
	return meta.FirstNode
}

// Others returns all other nodes that were not removed.
func (c *Cluster) Others() (all []meta.Node) {
	for _, n := range c.db.Nodes() {
		if !n.Gone() && n.Server != c.Server {
			all = append(all, n)
		}
	}
	return all
}

// SingleNode reports whether this node is the only one. It is cheap, because every read calls it.
func (c *Cluster) SingleNode() bool {
	if c.Peers == nil && c.Member == nil {
		return true
	}
	if c.Member != nil {
		return false
	}
	return len(c.db.Nodes()) < 2 // also counts removed nodes, which are rare
}

// Names returns the names of nodes.
func Names(nodes []meta.Node) (all []string) {
	for _, n := range nodes {
		all = append(all, n.Name)
	}
	return all
}

// UploadNode returns the form of a node's number that the IDs of its uploads contain.
func UploadNode(n meta.NodeID) string { return fmt.Sprintf("%x", uint16(n)) }

// FollowedElsewhere returns the error [OneSided] if another node has a Kubernetes cluster. The caller has none.
func (c *Cluster) FollowedElsewhere() error {
	for _, n := range c.Others() {
		if seen, _ := c.LastStatus(n.ID); seen.Kubernetes {
			return OneSided(n.Name, c.Settings.Node)
		}
	}
	return nil
}

// OneSided returns the error for a leader without a kubeconfig, if another node has one.
func OneSided(has, leads string) error {
	return fmt.Errorf("%w: %s has a kubeconfig, and %s, which leads, has none; give it to all nodes",
		usage.ErrUnknown, has, leads)
}

// Sharing returns the number of nodes in a zone that answer, and so share its bandwidth.
func (c *Cluster) Sharing(zone string) (nodes int) {
	for _, n := range c.db.Nodes() {
		if !n.Gone() && n.Zone == zone && (n.Server == c.Server || c.Reachable(n.ID)) {
			nodes++
		}
	}
	return nodes
}

// OwnZone returns the zone of this node in the metadata, or "" if it is not registered.
func (c *Cluster) OwnZone() string {
	self, _ := c.db.Node(c.Server) // none has no zone
	return self.Zone
}

// OtherZone reports whether n is in another zone than this node.
func (c *Cluster) OtherZone(n meta.Node) bool {
	self, err := c.db.Node(c.Server)
	return err == nil && n.Zone != self.Zone
}

// Confirm returns nil if this node has all entries that were committed before the call. Otherwise it returns
// [raft.ErrNoLeader], or the error of the leader, after CallMax at most. A write waits as [leaderWait.confirm] does.
func (c *Cluster) Confirm(ctx context.Context) error {
	if c.alwaysCurrent() {
		return nil
	}
	if c.Dir.ReadOnly() { // the others may have gone on
		return fmt.Errorf("%w: %w", raft.ErrNoLeader, c.Dir.Unwritable())
	}
	if meta.OutlastsElections(ctx) {
		return c.leaderWait().confirm(ctx, time.Now())
	}
	ctx, cancel := context.WithTimeout(ctx, CallMax)
	defer cancel()
	return c.Node.ReadIndex(ctx)
}

// alwaysCurrent reports whether reads need no confirmation.
func (c *Cluster) alwaysCurrent() bool {
	return c.SingleNode() && (c.Node == nil || c.Node.Damage() == nil)
}

// Refused asks the other nodes, and reports whether one of them refuses this node as removed.
func (c *Cluster) Refused(ctx context.Context) bool {
	return slices.ContainsFunc(c.Others(), func(n meta.Node) bool {
		_, err := c.Client.Status(ctx, PeerOf(n))
		return errors.Is(err, tls.ErrRefused)
	})
}

// ScaledDown reports whether this process is a pod that its StatefulSet no longer wants.
func (c *Cluster) ScaledDown(ctx context.Context) (bool, error) {
	if c.Kube == nil {
		return false, nil
	}
	pod, err := os.Hostname()
	if err != nil {
		return false, err
	}
	return c.Kube.ScaledDown(ctx, pod)
}
