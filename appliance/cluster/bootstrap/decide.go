package bootstrap

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/cluster/peer"
)

// A ProbeResult is the answer of one address. If a name could not be resolved, Address is empty.
type ProbeResult struct {
	Peer    string // the configured peer that the address belongs to
	Address string
	Hello   peer.Hello
	Err     error // why there is no Hello
}

// A Decision is what a node does after it has probed all peers. One of Found, Join and Wait is set.
type Decision struct {
	Found bool     // found a cluster
	Join  []string // join the cluster of the nodes at these addresses
	Wait  string   // wait, for this reason

	// Sees is what this node tells the others: the servers of all nodes, or nothing while a node cannot be asked. First is
	// the name of the node that founds the cluster when all nodes see the same servers.
	Sees  []string
	First string
}

// Decide returns what a node does next. self describes this node. agreed has the names that were First in earlier
// decisions, because these nodes may have founded a cluster already.
func Decide(self peer.Hello, agreed []string, sights []ProbeResult) Decision {
	if join, err := members(sights); err != "" || join != nil {
		return Decision{Join: join, Wait: err}
	}
	if len(unused(sights)) > 0 {
		return joinUnused(self, sights)
	}
	if text := missing(sights); text != "" {
		return Decision{Wait: text}
	}
	here := gather(self, sights)
	if text := incompatibility(self, here); text != "" {
		return Decision{Wait: text}
	}
	if text := lost(agreed, here); text != "" {
		return Decision{Wait: text}
	}
	i := slices.IndexFunc(here, func(h peer.Hello) bool { return !h.Witness })
	if i < 0 {
		return Decision{Wait: "all nodes are witnesses: configure at least one node that keeps blobs"}
	}
	v := Decision{First: here[i].Name}
	for _, h := range here {
		v.Sees = append(v.Sees, h.Server)
	}
	for _, h := range here {
		if h.Server != self.Server && !slices.Equal(h.Sees, v.Sees) {
			v.Wait = h.Name + " does not see the same nodes yet as this one: " + names(here)
			return v
		}
	}
	if v.Found = here[i].Server == self.Server; !v.Found {
		v.Wait = v.First + " founds the cluster"
	}
	return v
}

// members returns the addresses of the nodes that have a used registry. If they have different ones, it returns a
// description of the conflict instead.
func members(sights []ProbeResult) (addresses []string, trouble string) {
	var first ProbeResult
	for _, s := range sights {
		switch {
		case s.Err != nil || s.Hello.Cluster == "" || s.Hello.Unused:
		case first.Address == "" || first.Hello.Cluster == s.Hello.Cluster && !first.Hello.Differs(s.Hello):
			first, addresses = s, append(addresses, s.Address)
		default:
			return nil, fmt.Sprintf("%s (%s) and %s (%s) are of different clusters: take those of one out of peers, or "+
				"give them a new data directory", first.Hello.Name, first.Address, s.Hello.Name, s.Address)
		}
	}
	return addresses, ""
}

// gather returns the nodes that answered, and this one, each once. All nodes get the same order.
func gather(self peer.Hello, sights []ProbeResult) []peer.Hello {
	here := []peer.Hello{self}
	for _, s := range sights {
		if s.Err == nil && !slices.ContainsFunc(here, func(h peer.Hello) bool { return h.Server == s.Hello.Server }) {
			here = append(here, s.Hello)
		}
	}
	slices.SortFunc(here, func(a, b peer.Hello) int { return strings.Compare(a.Server, b.Server) })
	return here
}

// incompatibility returns why these nodes cannot form a cluster, or "" if they can.
func incompatibility(self peer.Hello, here []peer.Hello) string {
	called := map[string]bool{}
	for _, h := range here {
		if called[h.Name] {
			return fmt.Sprintf("two nodes are called %s: give each a name of its own (node)", h.Name)
		}
		called[h.Name] = true
	}
	for _, h := range here {
		if h.Expect != self.Expect {
			return fmt.Sprintf("%s expects %d nodes, this one %d: give all the same peers and expect",
				h.Name, h.Expect, self.Expect)
		}
	}
	return tooFew(self, here)
}

// tooFew returns a description of the nodes if more are expected, and otherwise "".
func tooFew(self peer.Hello, here []peer.Hello) string {
	if len(here) < self.Expect {
		return fmt.Sprintf("%d of %d nodes are here: %s", len(here), self.Expect, names(here))
	}
	return ""
}

// lost returns why no other node may found a cluster: a node that was agreed on does not answer, and may have founded
// one. If a new server has the name of that node, its disk was replaced, and a cluster that it had founded is lost.
func lost(agreed []string, here []peer.Hello) string {
	for _, name := range agreed {
		if !slices.ContainsFunc(here, func(h peer.Hello) bool { return h.Name == name }) {
			return name + " is gone, and may have founded the cluster: bring it back, or if its disk is lost, " +
				"start the others again"
		}
	}
	return ""
}

// names returns the names of nodes, for messages.
func names(here []peer.Hello) string {
	all := make([]string, len(here))
	for i, h := range here {
		all[i] = h.Name
	}
	return strings.Join(all, ", ")
}
