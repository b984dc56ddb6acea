package cache

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/meta"
)

const (
	// fetchersMax is how many unreachable nodes are tried before this node fetches itself.
	fetchersMax = 2
	// answeredFor is how long a node counts as reachable after an answer. answerWithin is the time that it has to answer.
	answeredFor  = 100 * time.Millisecond
	answerWithin = 2 * time.Second
)

// Node implements [registry.Origins].
func (c *Cache) Node(ctx context.Context, repo meta.RepoName) string {
	if !c.Nodes.SingleNode() {
		for range fetchersMax {
			if id := c.fetcher(repo); id == c.Nodes.Self() || c.answers(ctx, id) {
				return cluster.UploadNode(id)
			}
		}
	}
	return cluster.UploadNode(c.Nodes.Self())
}

// answers reports whether another node is reachable. It polls the node unless the node has just answered, because a
// request that is forwarded to an unreachable node waits long.
func (c *Cache) answers(ctx context.Context, id meta.NodeID) bool {
	if seen, _ := c.Nodes.LastStatus(id); time.Since(seen.At) < answeredFor {
		return true
	}
	_, _, _ = c.polls.Do(fmt.Sprint(id), func() (any, error) { // Poll records the result
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), answerWithin) // other requests may wait, too
		defer cancel()
		for _, n := range c.Nodes.Others() {
			if n.ID == id {
				c.Nodes.Poll(ctx, n)
			}
		}
		return nil, nil
	})
	seen, _ := c.Nodes.LastStatus(id)
	return !c.Nodes.PollFailed(id) && !seen.Halted()
}

// fetcher returns the node that fetches from upstreams for repo, among the nodes that seem to be reachable.
func (c *Cache) fetcher(repo meta.RepoName) meta.NodeID {
	self := c.Nodes.Self()
	key := string(repo)
	if of, is := c.cached(repo); is && of.Link != nil { // only one node can keep to the limits of a link
		if n, known := c.Leadership.Leader(); known && n.Role == meta.RoleFull { // the leader also mirrors
			return n.ID
		}
		key = of.Name
	}
	var places []replicate.Place
	for _, n := range c.Meta.Nodes() {
		reachable := n.ID == self || c.Nodes.Reachable(n.ID) && !c.Nodes.PollFailed(n.ID)
		seen, _ := c.Nodes.LastStatus(n.ID)
		if n.State == meta.NodeActive && n.Role == meta.RoleFull && reachable && !seen.Halted() {
			places = append(places, replicate.Place{ID: n.ID, Host: n.Name, Zone: n.Zone, Capacity: n.Capacity})
		}
	}
	if near := slices.DeleteFunc(slices.Clone(places), c.unfitToFetch); len(near) > 0 {
		places = near
	}
	wanted := replicate.Wanted(digest.FromString(key), 0, places, replicate.Policy{Copies: 1})
	if len(wanted) == 0 {
		return self
	}
	return wanted[0]
}

// unfitToFetch reports whether the node at p should not fetch from upstreams for this node. A node behind a limited
// link fetches for its own zone alone. Otherwise blobs would cross that link twice: for the client that reads them, and
// as a copy.
func (c *Cache) unfitToFetch(p replicate.Place) bool {
	if own := c.Zones.OwnZone(); c.Objects.ZoneLink(own) != nil {
		return p.Zone != own
	}
	return c.Objects.ZoneLink(p.Zone) != nil
}
