package replicate

import (
	"slices"
	"time"

	"skerry.dev/skerry/meta"
)

// A node is far if its copy has held a push back, and nearer nodes can satisfy the policy. For a while, pushes then ask
// the nearer nodes first, and do not wait for the far one. It gets its copy afterwards (ADR 215). Slowness alone is not
// enough, because among equal nodes a further copy would only share the same links.

const (
	// farAfter is how long a copy must hold a push back before it is judged.
	farAfter = 2 * time.Second
	// farFor is how long a node counts as far.
	farFor = time.Minute
	// farRoundTrip is more than the round trip within one building.
	farRoundTrip = 10 * time.Millisecond
	// farRate is less than the bytes per second of the slowest local network, or of a very busy node.
	farRate = 3 << 20
)

// A route leads from a node that has a blob to another node.
type route struct{ from, to meta.NodeID }

// origin returns the holder from which distances are measured.
func (v clusterView) origin(c meta.BlobCopies) meta.NodeID {
	if len(c.Holders) == 0 || slices.Contains(c.Holders, v.self) {
		return v.self
	}
	return c.Holders[0]
}

// zoneOf returns the zone of a node.
func (v clusterView) zoneOf(id meta.NodeID) string {
	if at := slices.IndexFunc(v.nodes, func(n meta.Node) bool { return n.ID == id }); at >= 0 {
		return v.nodes[at].Zone
	}
	return ""
}

// without returns v in which the nodes for which out returns true take no further copies.
func (v clusterView) without(out func(meta.NodeID) bool) clusterView {
	v.places = slices.Clone(v.places)
	for i, p := range v.places {
		v.places[i].Full = p.Full || out(p.ID)
	}
	return v
}

// canAccept reports whether the policy accepts c as it is, or with copies that the nodes can take.
func (v clusterView) canAccept(c meta.BlobCopies) bool {
	refused, hopeless := v.checkPolicy(c)
	return !refused || !hopeless
}

// farOrDown reports whether a push of c should wait for a node only if the policy demands it.
func (r *Replicator) farOrDown(c meta.BlobCopies, id meta.NodeID) bool {
	far := func(from meta.NodeID) bool { return r.health.far.since(route{from, id}, farFor) }
	return r.cfg.Condition(id).Down || slices.ContainsFunc(c.Holders, far)
}

// nearView returns v without the nodes that are far or down.
func (r *Replicator) nearView(v clusterView, c meta.BlobCopies) clusterView {
	return v.without(func(id meta.NodeID) bool { return r.farOrDown(c, id) })
}

// doneNearby reports whether the policy accepts c, and only nodes that are far or down could improve it.
func (r *Replicator) doneNearby(v clusterView, c meta.BlobCopies) bool {
	refused, hopeless := r.nearView(v, c).checkPolicy(c)
	return !refused && hopeless
}

// lackingNearFirst is [clusterView.lacking], but returns only near nodes as long as these are of use, and are enough.
func (r *Replicator) lackingNearFirst(v clusterView, c meta.BlobCopies, avoid func(meta.NodeID) bool) []meta.NodeID {
	near := r.nearView(v, c).without(avoid)
	if nodes := near.lacking(c, avoid); len(nodes) > 0 && near.canAccept(c) {
		return nodes
	}
	return v.lacking(c, avoid)
}

// judgeSlowCopy reports whether the node slow is far, and remembers that. The node has held back the push of c, while
// it received rate bytes per second.
func (r *Replicator) judgeSlowCopy(v clusterView, c meta.BlobCopies, slow meta.NodeID, rate float64) (far bool) {
	from := v.origin(c)
	distance := func(id meta.NodeID) time.Duration { // exact if this node is at either end, and otherwise too low
		return (r.cfg.Condition(id).RoundTrip - r.cfg.Condition(from).RoundTrip).Abs()
	}
	thinLink := rate < farRate && v.zoneOf(slow) != v.zoneOf(from)
	nearer := func(id meta.NodeID) bool {
		if id == from || id == slow || r.farOrDown(c, id) || r.health.failed(id) {
			return false
		}
		local := v.zoneOf(id) == v.zoneOf(from) || v.zoneOf(id) != v.zoneOf(slow) && distance(id) < farRoundTrip
		return thinLink && local || distance(slow) >= 2*distance(id)+farRoundTrip
	}
	rest := v.without(func(id meta.NodeID) bool { return !nearer(id) })
	if !slices.ContainsFunc(ids(rest.ranked(c)), nearer) || !rest.canAccept(c) {
		return false
	}
	r.log.Debug("node is far", "node", slow, "bytes_per_second", int64(rate), "round_trip", distance(slow))
	r.health.far.note(route{from, slow})
	return true
}

// A paceSample has how many bytes each awaited copy lacked at one moment.
type paceSample struct {
	at      time.Time
	lacking map[fetchRequest]int64
}

// findFarNodes judges the nodes that have held this push back since the last sample, and will do so as long again.
func (b *barrier) findFarNodes(v clusterView, short []meta.BlobCopies, reports map[meta.NodeID]Progress) {
	before := b.pace
	if time.Since(before.at) < farAfter {
		return
	}
	b.pace = paceSample{time.Now(), make(map[fetchRequest]int64)}
	for _, c := range short {
		for _, p := range v.places {
			q := fetchRequest{p.ID, c.Digest}
			received, receives := reports[p.ID].Received[c.Digest]
			_, asked := b.asked[q]
			if (receives || asked || b.underway.since(q, sendsRest)) && !slices.Contains(c.Holders, p.ID) {
				b.pace.lacking[q] = c.Size - received
			}
		}
	}
	moved, left := make(map[meta.NodeID]int64), make(map[meta.NodeID]int64)
	for q, lacked := range before.lacking {
		moved[q.node] += max(0, lacked-b.pace.lacking[q])
		left[q.node] += b.pace.lacking[q]
	}
	for _, c := range short {
		for _, p := range v.places {
			if b.pace.lacking[fetchRequest{p.ID, c.Digest}] > 0 && left[p.ID] > moved[p.ID] {
				b.judgeSlowCopy(v, c, p.ID, float64(moved[p.ID])/b.pace.at.Sub(before.at).Seconds())
			}
		}
	}
}

// heldBack records that the client has waited for the follower. It replaces a follower that is far.
func (l *relay) heldBack(waited time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	due := (l.held+waited)/farAfter > l.held/farAfter
	l.held += waited
	if !due || l.abort == nil || l.ended {
		return
	}
	// The rate errs on the high side: only the waits count as time, and all relays may use the same link.
	sharing := max(1, len(l.r.relays.slots))
	rate := float64(l.moved) * float64(sharing) / l.held.Seconds()
	v := l.r.currentView()
	c := meta.BlobCopies{Size: l.size, Holders: []meta.NodeID{v.self}}
	if l.r.judgeSlowCopy(v, c, l.follower.node.ID, rate) {
		l.abort()
	}
}
