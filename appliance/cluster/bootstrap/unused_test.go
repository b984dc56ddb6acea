package bootstrap_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/cluster/bootstrap"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/test/rounds"
)

// installed is a node whose unused registry was founded at a second.
func installed(name string, second int) peer.Hello {
	h := empty(name)
	h.Cluster, h.Unused = name, true
	h.Origin = peer.Origin{Server: h.Server, Time: time.Unix(int64(second), 0)}.Postdated()
	return h
}

func TestDecideUnused(t *testing.T) {
	a, b, c := installed("a", 1), installed("b", 2), installed("c", 3)
	stays := func(h *peer.Hello) { h.Stays = true }
	witness := func(h *peer.Hello) { h.Witness = true }
	type sights = []bootstrap.ProbeResult
	for name, test := range map[string]struct {
		self        peer.Hello
		sights      sights
		leave, wait bool
	}{
		"the oldest":          {self: a, sights: sights{at(a), at(b), at(c)}, wait: true},
		"the last one":        {self: a, sights: sights{at(a), at(empty("b")), at(empty("c"))}},
		"a younger one":       {self: b, sights: sights{at(a), at(b), at(c)}, leave: true},
		"a silent peer":       {self: b, sights: sights{at(a), at(b), away("c")}, wait: true},
		"fewer than expected": {self: b, sights: sights{at(a), at(b)}, wait: true},
		"an older version":    {self: a, sights: sights{at(member("b", "x")), away("c")}, leave: true},
		"two used ones":       {self: a, sights: sights{at(member("b", "x")), at(member("c", "y"))}, wait: true},
		"a used clone":        {self: a, sights: sights{at(with(a, func(h *peer.Hello) { h.Unused = false }))}, wait: true},
		"the bucket's owner":  {self: with(b, stays), sights: sights{at(a), at(c)}, wait: true},
		"beside that owner":   {self: a, sights: sights{at(with(b, stays)), at(c)}, leave: true},
		"beside a witness":    {self: b, sights: sights{at(with(a, witness)), at(c)}, wait: true},
	} {
		if leave, wait := bootstrap.DecideUnused(test.self, test.sights); leave != test.leave || (wait != "") != test.wait {
			t.Errorf("%s: leaves: %t, waits for %q", name, leave, wait)
		}
	}
}

// An installation is a node that asks one peer in each step, so its answers are outdated when it decides.
type installation struct {
	peer.Hello
	off    bool
	serves bool // it has decided that its unused registry stays
	sights []bootstrap.ProbeResult
}

func (n *installation) step(all []*installation) {
	if n.off || n.Cluster != "" && !n.Unused {
		return
	}
	if len(n.sights) < len(all) {
		other := all[len(n.sights)]
		sight := at(other.Hello)
		if other.off {
			sight = away(other.Name)
		}
		n.sights = append(n.sights, sight)
		return
	}
	sights := n.sights
	n.sights = nil
	if n.Unused {
		leave, wait := bootstrap.DecideUnused(n.Hello, sights)
		if !leave && wait == "" {
			n.serves = true
		}
		if leave {
			n.Hello = empty(n.Name)
			n.Server += ".new"
		}
		return
	}
	join := bootstrap.Decide(n.Hello, nil, sights).Join
	for _, other := range all {
		if slices.Contains(join, other.Name+":5000") && !other.off && other.Cluster != "" {
			other.Unused = false
			n.Cluster, n.Origin = other.Cluster, other.Origin
			return
		}
	}
}

// Nodes go off and on, and a client pushes to one of them at some moment. Its registry must be the only one in the end.
func TestInstalledNodesEndInTheUsedRegistry(t *testing.T) {
	for seed := range rounds.Of[uint64](300, 5000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var all []*installation
		want, count := "", 2+random.IntN(4)
		for i, second := range random.Perm(count) {
			n := &installation{Hello: installed(fmt.Sprint("n", i), second), off: random.IntN(2) == 0}
			if second == 0 {
				want = n.Cluster
			} else if random.IntN(5) == 0 {
				n.Hello = empty(n.Name)
			}
			all = append(all, n)
		}
		pushAt := random.IntN(200)
		for step := range 800 {
			n := all[random.IntN(count)]
			n.Expect = count
			switch {
			case step == pushAt && n.Cluster != "":
				n.Unused, want = false, n.Cluster
			case step >= 300:
				n.off = false
			case random.IntN(10) == 0:
				n.off, n.sights = !n.off, nil
			}
			n.step(all)
		}
		wantOneRegistry(t, seed, all, want)
	}
}

func wantOneRegistry(t *testing.T, seed uint64, all []*installation, want string) {
	t.Helper()
	for _, n := range all {
		if n.serves && n.Name != want {
			t.Fatalf("seed %d: %s has served clients, but the registry %q remains", seed, n.Name, want)
		}
		if n.Cluster != want {
			t.Fatalf("seed %d: %s is in the registry %q, want %q", seed, n.Name, n.Cluster, want)
		}
	}
}
