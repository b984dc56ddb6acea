package cluster

import (
	"context"
	"slices"

	"skerry.dev/skerry/meta"
)

// Unconfirmed asks the other nodes to apply all that was committed before the call. It returns the sorted names of the
// nodes that have not done so within [CallMax]: those that have answered a recent poll, and the others.
func (c *Cluster) Unconfirmed(ctx context.Context) (reachable, away []string) {
	failed := c.Broadcast(ctx, CallMax, func(ctx context.Context, n meta.Node) error {
		return c.Client.Confirm(ctx, PeerOf(n))
	})
	for _, n := range failed {
		if c.Reachable(n.ID) {
			reachable = append(reachable, n.Name)
		} else {
			away = append(away, n.Name)
		}
	}
	slices.Sort(reachable)
	slices.Sort(away)
	return reachable, away
}
