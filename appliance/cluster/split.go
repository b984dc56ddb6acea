package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/wait"
)

// The peers of a node may belong to another registry, for example after a restore beside the old disks. Clients of one
// address would then get different tags in turn. So each node asks its peers for their origin and their history. Of two
// registries one yields: it is not ready, and runs no jobs of a leader. It deletes nothing (ADR 71, ADR 186).

// foreignMemory is how long a silent node of another registry counts. It covers a restart of that node.
const foreignMemory = 2 * time.Minute

// Clients get these errors without a login, so the errors name no nodes.
var (
	errNotLooked = errors.New("this node has not yet asked its peers which registry they belong to")
	errYields    = errors.New("the peers of this node belong to another registry, which serves the clients; " +
		"skerry status names the remedy")
)

// A splitCheck is the result of a look at the peers. It is immutable.
type splitCheck struct {
	yields  error           // why this node leaves the clients to other nodes; nil if it does not
	problem problem.Problem // zero if there is none
	ended   chan struct{}   // closed when there is another result
}

// Yields returns why this node must get no clients although it could serve them, or nil. It reads only memory.
func (c *Cluster) Yields() error { return cmp.Or(c.Undecided(), c.splitCheck.Load().yields) }

// firstSplitCheck returns the result that holds until the first look. A pod gets clients as soon as it is ready.
func (c *Cluster) firstSplitCheck() *splitCheck {
	r := &splitCheck{ended: make(chan struct{})}
	if _, ok := c.pod(); ok {
		r.yields = errNotLooked
	}
	return r
}

// origin returns the origin of this registry, or the zero value if no node is registered yet.
func (c *Cluster) origin() peer.Origin {
	nodes := c.db.Nodes()
	if len(nodes) == 0 {
		return peer.Origin{}
	}
	index, _ := c.db.Position()
	return peer.Origin{Server: nodes[0].Server, Time: nodes[0].Joined, Restored: index >= history.RestoreSkip}
}

// splitCheckLoop looks for nodes of other registries among the peers until ctx ends.
func (c *Cluster) splitCheckLoop(ctx context.Context) error {
	if !c.asksPeers() {
		c.setSplitCheck(ctx, splitCheck{})
		return nil
	}
	var hellos, foreign []helloResponse
	for next := true; next; next = wait.Tick(ctx, pollEvery) {
		hellos = c.sendHellos(ctx, hellos)
		own, err := c.ownHello()
		if err != nil { // the last result stands, and the status reports the metadata
			continue
		}
		foreign = slices.DeleteFunc(foreign, func(earlier helloResponse) bool { return c.outdated(earlier, hellos) })
		for _, h := range hellos {
			switch {
			case h.Differs(own):
				foreign = append(foreign, h)
				c.rivalClaims.Store(max(c.rivalClaims.Load(), h.History.Claims()))
			case h.Server == own.Server && !own.History.Contains(h.History):
				// A clone is ahead of this idle node, and takes it for its own past. A new run shows the fork to both.
				_ = c.History.Renew(ctx) // the next round tries again
			}
		}
		c.setSplitCheck(ctx, c.checkSplit(own, foreign))
	}
	return nil
}

// outdated reports whether the response of a foreign peer is too old, or the peer has responded again.
func (c *Cluster) outdated(earlier helloResponse, now []helloResponse) bool {
	return time.Since(earlier.asked) > foreignMemory || slices.ContainsFunc(now, func(h helloResponse) bool {
		moved := h.Name == earlier.Name && h.Name != c.Settings.Node
		return moved || h.address == earlier.address
	})
}

// checkSplit decides whether this node yields.
func (c *Cluster) checkSplit(own peer.Hello, foreign []helloResponse) (r splitCheck) {
	if _, ok := c.pod(); ok && c.rejectedAsRemoved() { // after a recovery, the old nodes can even have a majority
		return splitCheck{yields: ErrNotMember}
	}
	if len(foreign) == 0 {
		return r
	}
	best := own
	for _, other := range foreign {
		if other.Differs(best) && other.Precedes(best) {
			best = other.Hello
		}
	}
	if own.Differs(best) {
		r.yields = errYields
	}
	nodes := c.byName(own, foreign)
	cloned := slices.ContainsFunc(foreign, func(h helloResponse) bool { return !h.Origin.Differs(own.Origin) })
	var serving, yielding, unused []string
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		switch h := nodes[name]; {
		case !h.Differs(best):
			serving = append(serving, name)
		case h.Unused && !cloned:
			unused = append(unused, name)
		default:
			yielding = append(yielding, name)
		}
	}
	if best.Unused && c.Undecided() != nil {
		r.problem = c.unusedClonesProblem(serving, yielding)
		return r
	}
	if len(yielding) == 0 {
		r.problem = problem.ClusterIncomplete.New(fmt.Sprintf("The registry on %s serves the clients. Still to join, "+
			"with an unused registry: %s", strings.Join(serving, ", "), strings.Join(unused, ", ")))
		return r
	}
	origin := best.Origin.String()
	if best.Unused {
		origin = "never used"
	}
	text := fmt.Sprintf(
		"The nodes belong to different registries. The one on %s (%s) serves the clients. The one on %s is not ready, "+
			"and may have images that the first one lacks: %s. %s. To keep it instead, do that with %[1]s",
		strings.Join(serving, ", "), origin, strings.Join(yielding, ", "),
		imageCounts(nodes, slices.Concat(serving, yielding)), c.wipeRemedy(yielding...))
	if cloned {
		text += ". They began as one registry, for example on a machine that was cloned"
	}
	r.problem = problem.TwoRegistries.New(text)
	return r
}

// unusedClonesProblem returns the problem of unused clones, which all wait. It is zero if there are no clones.
func (c *Cluster) unusedClonesProblem(kept, clones []string) problem.Problem {
	if len(clones) == 0 {
		return problem.Problem{}
	}
	return problem.TwoRegistries.New(fmt.Sprintf("The nodes have copies of one unused registry, for example from a "+
		"machine that was cloned, so they wait. Keep the one on %s. Another one is on %s. %s",
		strings.Join(kept, ", "), strings.Join(clones, ", "), c.wipeRemedy(clones...)))
}

// imageCounts returns the number of images in the registry of each named node.
func imageCounts(nodes map[string]peer.Hello, names []string) string {
	counts := make([]string, len(names))
	for i, name := range names {
		switch n := nodes[name].Images; {
		case n == nil:
			counts[i] = name + " has an older version, which reports no number"
		case *n == 1:
			counts[i] = name + " has 1 image"
		default:
			counts[i] = fmt.Sprintf("%s has %d images", name, *n)
		}
	}
	return strings.Join(counts, "; ")
}

// byName returns the nodes of all registries. If clones have kept their name, it adds their addresses.
func (c *Cluster) byName(own peer.Hello, foreign []helloResponse) map[string]peer.Hello {
	nodes := map[string]peer.Hello{own.Name: own}
	for _, other := range foreign {
		name := other.Name
		if namesake, taken := nodes[name]; taken && other.Differs(namesake) {
			name += " at " + other.address
		}
		nodes[name] = other.Hello
	}
	for _, n := range c.Others() {
		if _, taken := nodes[n.Name]; !taken {
			nodes[n.Name] = own
		}
	}
	return nodes
}

// wipeRemedy returns the remedy for nodes that must give up their data.
func (c *Cluster) wipeRemedy(names ...string) string {
	if p, ok := c.pod(); ok {
		return "To delete its data and join again, run: " + p.Empty(names...)
	}
	return "To give it up, start " + strings.Join(names, ", ") + " with an empty data directory"
}

// setSplitCheck puts a result into force, and logs it if it is new. Only splitCheckLoop may call it.
func (c *Cluster) setSplitCheck(ctx context.Context, r splitCheck) {
	before := c.splitCheck.Load()
	if ctx.Err() != nil || errors.Is(r.yields, before.yields) && r.problem.Text == before.problem.Text {
		return
	}
	r.ended = make(chan struct{})
	c.splitCheck.Store(&r)
	close(before.ended)
	ready := c.Yields() == nil
	switch {
	case r.problem.Reason == problem.ClusterIncomplete:
		c.Log.InfoContext(ctx, "the peers are not one registry yet", "ready", ready, "because", r.problem.Text)
	case r.problem.Reason != "":
		c.Log.ErrorContext(ctx, "the peers are not one registry", "ready", ready, "problem", r.problem.Text)
	case before.problem.Reason != "":
		c.Log.InfoContext(ctx, "the peers are one registry again")
	}
}

// SplitProblems returns the problem of peers that do not belong to this registry. It reads only memory.
func (c *Cluster) SplitProblems() []problem.Problem {
	p := c.splitCheck.Load().problem
	if waits := c.waitProblems(); waits != nil && p.Reason != problem.TwoRegistries {
		return waits
	}
	if p.Reason != "" {
		return []problem.Problem{p}
	}
	return c.neverJoinedProblems()
}
