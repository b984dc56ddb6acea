package bootstrap_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/cluster/bootstrap"
	"skerry.dev/skerry/appliance/cluster/peer"
)

var errRefused = errors.New("connection refused")

// empty is a node that has no cluster and expects three nodes.
func empty(name string, sees ...string) peer.Hello {
	return peer.Hello{Server: name + ".disk", Name: name, Expect: 3, Sees: servers(sees...)}
}

func servers(names ...string) (all []string) {
	for _, n := range names {
		all = append(all, n+".disk")
	}
	return all
}

func member(name, cluster string) peer.Hello {
	return peer.Hello{Server: name + ".disk", Name: name, Cluster: cluster}
}

func at(h peer.Hello) bootstrap.ProbeResult {
	return bootstrap.ProbeResult{Peer: h.Name + ":5000", Address: h.Name + ":5000", Hello: h}
}

func away(name string) bootstrap.ProbeResult {
	return bootstrap.ProbeResult{Peer: name + ":5000", Address: name + ":5000", Err: errRefused}
}

// with changes a node.
func with(h peer.Hello, change func(*peer.Hello)) peer.Hello {
	change(&h)
	return h
}

func TestDecide(t *testing.T) {
	all := []string{"a", "b", "c"}
	a, b, c := empty("a", all...), empty("b", all...), empty("c", all...)
	of := func(address string, s bootstrap.ProbeResult) bootstrap.ProbeResult {
		s.Peer, s.Address = "all:5000", address
		return s
	}
	for _, test := range []struct {
		name   string
		self   peer.Hello
		agreed []string
		sights []bootstrap.ProbeResult
		found  bool
		join   []string
		sees   []string
		wait   string // a part of it
	}{
		{
			name: "all agree and this is the first", self: a, sights: []bootstrap.ProbeResult{at(a), at(b), at(c)},
			found: true, sees: all,
		},
		{
			name: "all agree and another is the first", self: b, sights: []bootstrap.ProbeResult{at(a), at(b), at(c)},
			sees: all, wait: "a founds the cluster",
		},
		{
			name: "one has not seen all yet", self: a, sights: []bootstrap.ProbeResult{at(a), at(b), at(empty("c"))},
			sees: all, wait: "c does not see the same nodes yet",
		},
		{
			name: "one sees a disk that was replaced", self: a,
			sights: []bootstrap.ProbeResult{at(b), at(empty("c", "a", "b", "d"))},
			sees:   all, wait: "c does not see the same nodes yet",
		},
		{
			name: "one cannot be asked", self: a, sights: []bootstrap.ProbeResult{at(a), at(b), away("c")},
			wait: "c:5000: connection refused",
		},
		{
			name: "one has no address", self: a,
			sights: []bootstrap.ProbeResult{at(a), at(b), at(c), {Peer: "d:5000", Err: errRefused}},
			wait:   "d:5000: connection refused",
		},
		{
			name: "fewer than expected", self: a, sights: []bootstrap.ProbeResult{at(a), at(b)},
			wait: "2 of 3 nodes are here: a, b",
		},
		{
			name: "one that is listed twice is one", self: a, sights: []bootstrap.ProbeResult{at(a), at(b), at(b)},
			wait: "2 of 3 nodes are here: a, b",
		},
		{
			name: "a member is in sight", self: a, sights: []bootstrap.ProbeResult{at(a), at(member("b", "x")), away("c")},
			join: []string{"b:5000"},
		},
		{
			name: "members of two clusters", self: a,
			sights: []bootstrap.ProbeResult{at(member("b", "x")), at(member("c", "y"))},
			wait:   "b (b:5000) and c (c:5000) are of different clusters",
		},
		{
			name: "two nodes of one name", self: a,
			sights: []bootstrap.ProbeResult{at(b), at(with(b, func(h *peer.Hello) { h.Server = "b.other" }))},
			wait:   "two nodes are called b",
		},
		{
			name: "another number is expected", self: a,
			sights: []bootstrap.ProbeResult{at(b), at(with(c, func(h *peer.Hello) { h.Expect = 2 }))},
			wait:   "c expects 2 nodes, this one 3",
		},
		{
			name: "a witness does not found", self: b,
			sights: []bootstrap.ProbeResult{at(with(a, func(h *peer.Hello) { h.Witness = true })), at(c)},
			found:  true, sees: all,
		},
		{
			name: "who may have founded is gone", self: b, agreed: []string{"a"},
			sights: []bootstrap.ProbeResult{at(c), at(empty("d", "b", "c", "d"))},
			wait:   "a is gone, and may have founded the cluster",
		},
		{
			name: "who may have founded has another disk", self: b, agreed: []string{"a"},
			sights: []bootstrap.ProbeResult{at(with(a, func(h *peer.Hello) { h.Server = "a.new" })), at(c)},
			sees:   []string{"a.new", "b.disk", "c.disk"}, wait: "does not see the same nodes yet",
		},
		{
			name: "a name of nodes that listen on IPv4 only", self: a, sights: []bootstrap.ProbeResult{
				of("10.0.0.1:5000", at(a)), of("10.0.0.2:5000", at(b)), of("10.0.0.3:5000", at(c)),
				of("[fd00::1]:5000", away("a")), of("[fd00::2]:5000", away("b")),
			},
			found: true, sees: all,
		},
		{
			name: "of which one does not respond", self: a, sights: []bootstrap.ProbeResult{
				of("10.0.0.1:5000", at(a)), of("10.0.0.2:5000", at(b)), of("10.0.0.3:5000", away("c")),
				of("[fd00::1]:5000", away("a")),
			},
			wait: "all:5000 (10.0.0.3:5000): connection refused",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			v := bootstrap.Decide(test.self, test.agreed, test.sights)
			sees := test.sees
			if len(sees) > 0 && !strings.Contains(sees[0], ".") {
				sees = servers(sees...)
			}
			if v.Found != test.found || !slices.Equal(v.Join, test.join) || !slices.Equal(v.Sees, sees) ||
				!strings.Contains(v.Wait, test.wait) || (v.Wait == "") != (test.wait == "") {
				t.Errorf("%+v", v)
			}
		})
	}
}
