package replicate

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"math"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// A Place is a node that may hold blobs. Nodes that are removed or draining are no places, and neither are witnesses.
type Place struct {
	ID   meta.NodeID
	Host string // two copies on one host count as one
	Zone string // nodes without a zone share the zone ""
	// Machine is the same for nodes that fail together although they have different names; "" means unknown. It only
	// affects which places are preferred, and never how many copies count.
	Machine string
	// Capacity is the size of the disk in bytes. 0 means as large as the others.
	Capacity int64
	// Free is how many bytes may be written. 0 means unknown.
	Free int64
	// Full means that the disk takes no further blobs. Away means that the node has been unreachable for so long that its
	// copies are made elsewhere. Such places are not chosen.
	Full, Away bool
}

// hasRoomFor reports whether p has room for a blob of size bytes.
func (p Place) hasRoomFor(size int64) bool {
	return !p.Full && !p.Away && (p.Free == 0 || p.Free >= size)
}

// sameMachine reports whether p is known to be on the same machine as other.
func (p Place) sameMachine(other Place) bool { return p.Machine != "" && p.Machine == other.Machine }

// Wanted returns the nodes that should hold d, best first. There are fewer than the policy demands if too few hosts
// have room for size bytes.
//
// Wanted is a pure function, so every node that sees the same places gets the same result. It ranks places by weighted
// rendezvous hashing, which gives each place a share of the blobs in proportion to its capacity. It takes the best
// place, then the best of each zone that has none yet, then the best of the rest. In both steps, a machine without a
// copy goes first. A new node takes over at most one copy of each blob. The copies of a removed node each move to one
// other node.
func Wanted(d digest.Digest, size int64, places []Place, policy Policy) []meta.NodeID {
	return choose(candidates(d, size, places, nil), policy)
}

// A candidate is a place that has room for a blob, with its rank.
type candidate struct {
	*Place
	score float64
}

// before compares candidates, for sorting them best first.
func (c candidate) before(other candidate) int {
	return cmp.Or(cmp.Compare(other.score, c.score), cmp.Compare(c.ID, other.ID))
}

// candidates returns the places that have room for d, in no particular order. A full disk keeps the blobs that it has.
// Otherwise every disk would drop blobs when it reaches its limit, and fetch them again below the limit.
func candidates(d digest.Digest, size int64, places []Place, holders []meta.NodeID) []candidate {
	blob, mean := hashDigest(d), meanCapacity(places)
	all := make([]candidate, 0, len(places))
	for i := range places {
		p := &places[i]
		if p.hasRoomFor(size) || !p.Away && slices.Contains(holders, p.ID) {
			all = append(all, candidate{p, score(blob, p, mean)})
		}
	}
	return all
}

// A spreadConstraint limits a search for places. Its fields are what must differ from the places that are chosen
// already.
type spreadConstraint struct{ zones, machines bool }

// conflicts reports whether the constraint forbids choosing p together with c.
func (s spreadConstraint) conflicts(c candidate, p *Place) bool {
	return c.Host == p.Host || s.zones && c.Zone == p.Zone || s.machines && c.sameMachine(*p)
}

// spreadConstraints returns the constraints for places, the most demanding first.
func spreadConstraints() []spreadConstraint {
	return []spreadConstraint{{true, true}, {true, false}, {false, true}, {false, false}}
}

// choose returns the nodes that the policy selects. It searches for the best a few times instead of sorting all,
// because it runs for each blob on every node.
func choose(from []candidate, policy Policy) []meta.NodeID {
	n := policy.copies()
	chosen := make([]candidate, 0, n)
	clash := func(p *Place, r spreadConstraint) bool {
		return slices.ContainsFunc(chosen, func(c candidate) bool { return r.conflicts(c, p) })
	}
	all := spreadConstraints()
	if policy.Zone.MaxSkew <= 0 {
		all = all[2:]
	}
	for _, r := range all {
		for len(chosen) < n {
			var best candidate
			for _, c := range from {
				if (best.Place == nil || c.before(best) < 0) && !clash(c.Place, r) {
					best = c
				}
			}
			if best.Place == nil {
				break
			}
			chosen = append(chosen, best)
		}
	}
	wanted := make([]meta.NodeID, len(chosen))
	for i, c := range chosen {
		wanted[i] = c.ID
	}
	return wanted
}

// ids returns the IDs of places.
func ids(places []Place) []meta.NodeID {
	out := make([]meta.NodeID, len(places))
	for i, p := range places {
		out[i] = p.ID
	}
	return out
}

// score ranks a place by weighted rendezvous hashing. If u is uniform in (0, 1), the probability that a node has the
// largest −w/ln u is its share of the total weight.
func score(blob uint64, p *Place, mean float64) float64 {
	weight := float64(p.Capacity)
	if p.Capacity <= 0 {
		weight = mean
	}
	u := (float64(mix(blob^mix(uint64(p.ID)))>>11) + 0.5) / (1 << 53)
	return -weight / math.Log(u)
}

// meanCapacity returns the weight of a node with unknown capacity.
func meanCapacity(places []Place) float64 {
	var sum float64
	var n int
	for _, p := range places {
		if p.Capacity > 0 {
			sum += float64(p.Capacity)
			n++
		}
	}
	if n == 0 {
		return 1
	}
	return sum / float64(n)
}

// hashDigest hashes a digest. This function and mix must never change, because nodes of all versions must agree.
// Another function would move nearly every blob.
func hashDigest(d digest.Digest) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(d)) // never fails
	var sum [8]byte
	return mix(binary.BigEndian.Uint64(h.Sum(sum[:0])))
}

// mix is the finalizer of splitmix64: every bit of x changes half of the result's.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
