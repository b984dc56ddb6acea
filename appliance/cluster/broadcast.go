package cluster

import (
	"context"
	"sync"
	"time"

	"skerry.dev/skerry/meta"
)

// Every node tells clients which blobs exist, and remembers its answers on its own (meta.Store.Touch). So a garbage
// collection first asks all other nodes to renew the blobs that they confirmed to clients.
//
// A node that does not answer may have confirmed more blobs since its last answer. So automatic collections wait until
// the grace has passed. After that, or if an operator forces a collection, a client can lose a confirmed blob. Then the
// registry refuses its manifest, and the client pushes the blob again. Manifests that the registry has accepted are
// never at risk (ADR 22).

// Limits for calls to other nodes.
const (
	// RenewMax is the time limit for a node to renew the blobs that it confirmed to clients.
	RenewMax = time.Minute
	// CallMax is the time limit for a short call.
	CallMax = 5 * time.Second
	// spreadMax is how long a change waits until the other nodes know it.
	spreadMax = 250 * time.Millisecond
)

// Broadcast calls f for all other nodes concurrently, and waits for at most limit. It returns the nodes for which f
// failed.
func (c *Cluster) Broadcast(
	ctx context.Context, limit time.Duration, f func(context.Context, meta.Node) error,
) []meta.Node {
	if c.Client == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var (
		mu     sync.Mutex // guards failed
		failed []meta.Node
		calls  sync.WaitGroup
	)
	for _, n := range c.Others() {
		calls.Go(func() { // waited for below, and bounded by limit
			if err := f(ctx, n); err != nil {
				c.Log.DebugContext(ctx, "call to node failed", "node", n.Name, "err", err)
				mu.Lock()
				defer mu.Unlock()
				failed = append(failed, n)
			}
		})
	}
	calls.Wait()
	return failed
}

// Spread returns when all reachable nodes have everything that was committed before the call, or after spreadMax.
func (c *Cluster) Spread(ctx context.Context) {
	c.Broadcast(ctx, spreadMax, func(ctx context.Context, n meta.Node) error {
		if !c.Reachable(n.ID) {
			return nil
		}
		return c.Client.Confirm(ctx, PeerOf(n))
	})
}

// RenewOthers asks the other nodes to renew the blobs that they confirmed to clients. It returns the nodes that did
// not.
func (c *Cluster) RenewOthers(ctx context.Context) (silent []meta.Node) {
	return c.Broadcast(ctx, RenewMax, func(ctx context.Context, n meta.Node) error {
		return c.Client.Renew(ctx, PeerOf(n))
	})
}

// GatherPulls returns when the metadata has the pulls that the other nodes have noted, or after a timeout. It returns
// the names of the nodes whose pulls are missing. Each node first applies the log, so that it cannot serve a deleted
// image after it has saved its pulls.
func (c *Cluster) GatherPulls(ctx context.Context) (unknown []string) {
	silent := c.Broadcast(ctx, CallMax, func(ctx context.Context, n meta.Node) error {
		switch {
		case n.Role == meta.RoleWitness:
			return nil
		case !c.Reachable(n.ID):
			return meta.ErrUnavailable
		}
		if err := c.Client.Confirm(ctx, PeerOf(n)); err != nil {
			return err
		}
		return c.Client.Renew(ctx, PeerOf(n))
	})
	_ = c.Confirm(ctx) // without a quorum, nothing can be deleted either

	for _, n := range silent {
		unknown = append(unknown, n.Name)
	}
	return unknown
}

// LastPulls asks the other nodes when their clients last pulled cached blobs. It calls each concurrently, with the
// table of one node, or with nil if that node does not answer.
func (c *Cluster) LastPulls(ctx context.Context, each func(table []byte)) {
	c.Broadcast(ctx, CallMax, func(ctx context.Context, n meta.Node) error {
		table, err := c.Client.Pulled(ctx, PeerOf(n))
		each(table)
		return err
	})
}

// Promised reports whether one of the silent nodes may have confirmed a blob to a client within the grace.
func (c *Cluster) Promised(silent []meta.Node) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range silent {
		if seen, known := c.seen[n.ID]; !known || !seen.NeverAnswered && time.Since(seen.At) < c.Live.Now().Grace {
			return true
		}
	}
	return false
}
