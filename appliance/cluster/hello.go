package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/cluster/peer"
)

// meetEvery is how often a member is asked for its origin although it stays connected. Each question takes a handshake.
const meetEvery = 5 * time.Minute

// A helloResponse is the answer of the peer at an address in the settings.
type helloResponse struct {
	peer.Hello
	address string
	asked   time.Time
}

// ownHello describes this node.
func (c *Cluster) ownHello() (peer.Hello, error) {
	past, pastErr := c.History.Read()
	stats, statsErr := c.db.Stats()
	unused, err := c.isUnused()
	h := peer.Hello{
		Server: c.Server, Name: c.Settings.Node, Cluster: c.ID(), Origin: c.origin(), History: past,
		Images: &stats.Manifests,
	}
	if unused && h.Origin.Server != "" {
		h.Unused, h.Origin = true, h.Origin.Postdated()
		h.Witness, h.Expect = c.Settings.Witness, c.Settings.Peers.Expected()
		h.Stays = !c.asksPeers() || c.OwnsBucket != nil && c.OwnsBucket()
	}
	return h, errors.Join(pastErr, statsErr, err)
}

// asksPeers reports whether the settings let this node ask others for their registry.
func (c *Cluster) asksPeers() bool { return c.Secret() != "" && len(c.Settings.Peers.Addresses) > 0 }

// sendHellos returns the answers of the peers in the settings. It reuses the earlier answers that still hold.
func (c *Cluster) sendHellos(ctx context.Context, earlier []helloResponse) []helloResponse {
	addresses := slices.Compact(slices.Sorted(slices.Values(c.configured(ctx))))
	all := make([]helloResponse, len(addresses))
	concurrently(ctx, addresses, func(ctx context.Context, i int, address string) {
		at := slices.IndexFunc(earlier, func(m helloResponse) bool { return m.address == address })
		if at >= 0 && c.stillHolds(earlier[at]) {
			all[i] = earlier[at]
			return
		}
		asked := time.Now()
		if h, err := c.sendHello(ctx, address); err == nil {
			all[i] = helloResponse{h, address, asked} // the poll reports members that do not answer
		}
	})
	return slices.DeleteFunc(all, func(m helloResponse) bool { return m.Server == "" })
}

// sendHello asks the peer at an address for its Hello. If the peer has another secret, meet reads the own one again for
// the next attempt, because the operator may have replaced it.
func (c *Cluster) sendHello(ctx context.Context, address string) (peer.Hello, error) {
	h, err := peer.Meet(ctx, dialBound(address), c.Secret(), PeerErrors()...)
	if errors.Is(err, peer.ErrSecretWrong) {
		_ = c.RereadSecret(ctx) // after an error, the last secret stays
	}
	return h, err
}

// stillHolds reports whether an answer came from a process of this registry that still runs. After a restart or a move
// of that node, the next poll fails or needs a new connection.
func (c *Cluster) stillHolds(m helloResponse) bool {
	own, err := c.ownHello()
	if err != nil || time.Since(m.asked) >= meetEvery || m.Differs(own) {
		return false
	}
	if m.Server == c.Server { // a clone has this ID too, but not the run that began after its disk was copied
		return m.History.Current && m.History.Last() == own.History.Last()
	}
	seen := c.statusOf(m.Server)
	return seen.cause == nil && time.Since(seen.At) < seenWithin && c.routes.lastDial(m.Server).Before(m.asked)
}
