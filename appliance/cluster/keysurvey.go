package cluster

import (
	"context"
	"sync"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/meta"
)

// A MemberKey is the state of one member with respect to the node keys and the CA.
type MemberKey struct {
	meta.Node
	KeyRecord // zero if no valid key is recorded, or if the node responds with another one

	Responds bool // to this survey
	Away     bool // it has not responded for some time, so it is not worth waiting for
	Current  bool // it has put the same keys and the same CA into force as this node; only after a rotation
	Alone    bool // no other node can connect to it, so it has no key
}

// AddKeys adds the keys of this node to its status. The list is left out until it is required, to keep polls small.
func (c *Cluster) AddKeys(s *peer.Status) {
	if c.Peers == nil {
		return
	}
	s.OwnKey = KeyRecord{Key: c.Peers.ShownNodeKey()}.Fingerprint()
	if k := c.NodeKeys(); k.Required {
		s.Keys = k
	}
}

// SurveyKeys asks all nodes that are not removed for their keys. The result includes this node. settled is false while
// the key of a removed node is still accepted.
func (c *Cluster) SurveyKeys(ctx context.Context) (all []MemberKey, settled bool, err error) {
	if settled, err = c.followTrust(ctx); err != nil {
		return nil, false, err
	}
	inForce := c.NodeKeys()
	var own peer.Status
	c.AddKeys(&own)
	var mu sync.Mutex // guards answers
	answers := map[string]peer.Status{c.Server: own}
	c.Broadcast(ctx, pollTimeout, func(ctx context.Context, n meta.Node) error {
		s, err := c.Client.Status(ctx, PeerOf(n))
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			answers[n.Server] = s
		}
		return err
	})
	for _, n := range c.db.Nodes() {
		if n.Gone() {
			continue
		}
		s, responds := answers[n.Server]
		m := MemberKey{
			Node: n, Responds: responds, Away: !responds && !c.Reachable(n.ID), Current: responds && s.Keys.Same(inForce),
			Alone: n.Server == c.Server && c.Peers == nil,
		}
		r, err := c.KeyRecord(n.Server)
		if err != nil {
			return nil, false, err
		}
		if r.Key == inForce.Keys[n.Server] && (!responds || r.Fingerprint() == s.OwnKey) {
			m.KeyRecord = r
		}
		all = append(all, m)
	}
	return all, settled, nil
}
