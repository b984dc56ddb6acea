package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

const (

	// blockedAfter is the time without progress after which a known obstacle is reported. slowAfter applies if no
	// obstacle is known; it is longer, because a large blob may be on its way.
	blockedAfter = 10 * time.Second
	slowAfter    = time.Minute
	// repeatEvery is the interval at which an unchanged report is repeated, because Kubernetes deletes old events.
	repeatEvery = 10 * time.Minute

	namedMax = 3 // the number of blobs that a report names
)

// Stuck returns the reason why this node cannot leave the cluster. It returns "" if the node is not leaving, or makes
// progress.
func (m *Manager) Stuck() string {
	text, _ := m.stuck.Load().(string)
	return text
}

// Problems returns a problem for each node that cannot leave the cluster. It reads only memory.
func (m *Manager) Problems() (all []problem.Problem) {
	texts := []string{m.Stuck()}
	for _, n := range m.Nodes.Others() {
		seen, _ := m.Nodes.LastStatus(n.ID)
		if !m.Nodes.PollFailed(n.ID) {
			texts = append(texts, seen.Stuck)
		}
	}
	slices.Sort(texts) // so that all nodes report the same
	for _, text := range texts {
		if text != "" {
			all = append(all, problem.ScaleDownStuck.New(text))
		}
	}
	return all
}

// drainProgress is the state of a node that is leaving, as of the last call of [Manager.report].
type drainProgress struct {
	blobs    int       // that the node still holds
	advanced time.Time // when that number last fell
	reported time.Time // when the last event was created
}

// report explains why a node makes no progress: in the status, in the log, and in an event. failure is the error of
// the current step.
func (m *Manager) report(ctx context.Context, self meta.Node, p *drainProgress, failure error) {
	rest, err := m.remaining(self.ID)
	if rest.blobs < p.blobs {
		p.advanced = time.Now()
	}
	p.blobs = rest.blobs
	obstacles := m.obstacles(rest, errors.Join(err, failure))
	patience := blockedAfter
	if len(obstacles) == 0 {
		obstacles = []string{"the other nodes copy slowly or not at all, and their logs have the reason"}
		patience = slowAfter
	}
	if time.Since(p.advanced) < patience {
		m.stuck.Store("")
		return
	}
	text := fmt.Sprintf("Node %s cannot leave the cluster: %s. Remove the cause, or scale the StatefulSet up again%s",
		self.Name, strings.Join(obstacles, "; "), rest)
	if m.stuck.Swap(text) == text && time.Since(p.reported) < repeatEvery {
		return
	}
	p.reported = time.Now()
	m.Log.WarnContext(ctx, "cannot leave the cluster yet", "blobs", rest.blobs, "err", text)
	if err := m.Warn(ctx, string(problem.ScaleDownStuck), text); err != nil {
		m.Log.WarnContext(ctx, "cannot create an event", "err", err)
	}
}

// obstacles returns the known reasons why this node cannot leave.
func (m *Manager) obstacles(rest remainingBlobs, failure error) (all []string) {
	if now, _ := m.Raft.Leadership(); now.Leader.ID == "" {
		all = append(all, "there is no leader")
	} else if !errors.Is(failure, errNotEmpty) {
		all = append(all, failure.Error())
	}
	staying := 0
	for _, n := range m.Nodes.Others() {
		keeps := n.State == meta.NodeActive && n.Role == meta.RoleFull
		if keeps {
			staying++
		}
		var seen api.Member
		m.Nodes.AddStatus(&seen, n)
		switch needed, lacks := rest.largest[n.ID]; {
		case m.Nodes.PollFailed(n.ID):
			all = append(all, "node "+n.Name+" does not respond")
		case !keeps || !lacks || !seen.Reachable || seen.Capacity == 0:
		case seen.Free == 0:
			all = append(all, "the disk of node "+n.Name+" is full")
		case seen.Free < needed:
			all = append(all, fmt.Sprintf("node %s has no room for a blob of %s", n.Name, human.Size(needed)))
		}
	}
	if staying == 0 && rest.blobs > 0 {
		all = append(all, "all other nodes are drained or store no blobs (see skerry cluster activate)")
	}
	return all
}

// remainingBlobs describes the blobs that a node still holds.
type remainingBlobs struct {
	blobs   int
	bytes   int64
	first   []string              // digests, at most namedMax
	largest map[meta.NodeID]int64 // for each other node that lacks some of the blobs, the size of the largest one
}

// remaining returns the blobs that the metadata of this node lists for node n.
func (m *Manager) remaining(n meta.NodeID) (remainingBlobs, error) {
	r := remainingBlobs{largest: map[meta.NodeID]int64{}}
	others := m.Nodes.Others()
	err := m.eachHeld(n, func(c meta.BlobCopies) error {
		if r.blobs, r.bytes = r.blobs+1, r.bytes+c.Size; r.blobs <= namedMax {
			r.first = append(r.first, c.Digest.String())
		}
		for _, other := range others {
			if !slices.Contains(c.Holders, other.ID) {
				r.largest[other.ID] = max(r.largest[other.ID], c.Size)
			}
		}
		return nil
	})
	return r, err
}

// String returns a sentence to append to a message, or "" if there are no blobs.
func (r remainingBlobs) String() string {
	if r.blobs == 0 {
		return ""
	}
	text := fmt.Sprintf(". Blobs that need a copy on another node: %d (%s): %s",
		r.blobs, human.Size(r.bytes), strings.Join(r.first, ", "))
	if r.blobs > len(r.first) {
		text += " " + human.More(r.blobs-len(r.first))
	}
	return text
}
