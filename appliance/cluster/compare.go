package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/meta"
)

// A checksumComparison is what the polls have shown about the metadata of another node (I10, I14). It stays as it is
// while the node is unreachable or sends no checksum.
type checksumComparison struct {
	differs bool
	ahead   peer.Total // a state that this node had not reached at the last poll
}

// next compares the checksum of a response with the one that this node had at the same index.
func (c checksumComparison) next(
	theirs peer.Total, applied uint64, totalAt func(uint64) (uint64, bool),
) checksumComparison {
	result := checksumComparison{differs: c.differs}
	for _, t := range []peer.Total{c.ahead, theirs} {
		if t.Index == 0 {
			continue
		}
		if t.Index > applied {
			result.ahead = t
		} else if ours, known := totalAt(t.Index); known {
			result.differs = ours != t.Sum
		}
	}
	return result
}

// Total returns the checksum of the metadata of this node, or zero if it has none yet. It reads only memory.
func (c *Cluster) Total() peer.Total {
	index := c.Node.Status().AppliedIndex
	if sum, known := c.totalAt(index); known {
		return peer.Total{Index: index, Sum: sum}
	}
	return peer.Total{}
}

// totalAt is [meta.DB.TotalAt]. A read-only node has nothing to compare, because it continues the log on its own.
func (c *Cluster) totalAt(index uint64) (total uint64, known bool) {
	if c.Dir.ReadOnly() {
		return 0, false
	}
	return c.db.TotalAt(index)
}

// Differing returns the names of the nodes that have other metadata than this one at the same log index. A diverged
// node does not count, because it has a problem and a remedy of its own.
func (c *Cluster) Differing() (names []string) {
	for _, n := range c.Others() {
		if seen, _ := c.LastStatus(n.ID); seen.metadata.differs && !seen.reports(problem.NodeDiverged) && !c.Node.Diverged() {
			names = append(names, n.Name)
		}
	}
	return names
}

// disagrees reports whether the node differs from this one, or has reported that it differs from another.
func (s NodeStatus) disagrees() bool {
	return s.metadata.differs || s.reports(problem.NodeDiverged) || s.reports(problem.MetadataDiffers)
}

func (s NodeStatus) reports(reason problem.Reason) bool {
	return slices.ContainsFunc(s.Integrity, func(p peer.Problem) bool { return p.Reason == string(reason) })
}

// guardDeletion suspends deletion while any nodes disagree. One of them may have the only record of an acknowledged
// push, whose blobs the others take for garbage.
func (c *Cluster) guardDeletion(ctx context.Context) {
	names := Names(slices.DeleteFunc(c.Others(), func(n meta.Node) bool {
		seen, _ := c.LastStatus(n.ID)
		return !seen.disagrees()
	}))
	if c.Node.Diverged() {
		names = append(names, c.Settings.Node)
	}
	var reason error
	if len(names) > 0 {
		reason = fmt.Errorf("nodes disagree about the metadata (%s); run \"skerry status\"", strings.Join(names, ", "))
		if c.db.Integrity().Suspended == nil {
			c.Log.ErrorContext(ctx, "metadata differs between nodes, suspending deletion", "nodes", names)
		}
	}
	c.db.SuspendDeletion(reason)
}
