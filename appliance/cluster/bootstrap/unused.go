package bootstrap

import (
	"cmp"
	"slices"

	"skerry.dev/skerry/appliance/cluster/peer"
)

// DecideUnused reports whether a node with an unused registry must give it up. Otherwise wait is what keeps the node
// from deciding, or "" if its registry stays.
func DecideUnused(self peer.Hello, sights []ProbeResult) (leave bool, wait string) {
	// A clone has the name of this node, and may share its bucket. That needs a person.
	others := slices.DeleteFunc(slices.Clone(sights), func(s ProbeResult) bool {
		return s.Err == nil && s.Hello.Origin.Server == self.Origin.Server
	})
	if used, conflict := members(others); used != nil || conflict != "" {
		return used != nil, conflict
	}
	if why := unheard(self, sights); why != "" {
		return false, why
	}
	if slices.ContainsFunc(unused(others), func(s ProbeResult) bool { return outlasts(s.Hello, self) }) {
		return true, ""
	}
	for _, s := range sights {
		if s.Err == nil && s.Hello.Differs(self) { // that registry can still become used
			return false, s.Hello.Name + " still has a registry of its own; if that lasts, run skerry status there"
		}
	}
	return false, ""
}

// outlasts reports whether the unused registry b is given up for the unused registry a.
func outlasts(a, b peer.Hello) bool {
	switch {
	case a.Stays || b.Stays:
		return !b.Stays
	case a.Witness != b.Witness:
		return b.Witness
	}
	return a.Origin.Precedes(b.Origin)
}

// joinUnused decides for a new node that sees only unused registries. A join counts as a use. So the node waits until
// only one registry is left, because a client could still push to another one.
func joinUnused(self peer.Hello, sights []ProbeResult) Decision {
	if why := unheard(self, sights); why != "" {
		return Decision{Wait: why}
	}
	left := unused(sights)
	var addresses []string
	for _, s := range left {
		if first := left[0].Hello; first.Differs(s.Hello) {
			return Decision{Wait: first.Name + " and " + s.Hello.Name + " still have unused registries of their own; " +
				"if that lasts, run skerry status there"}
		}
		addresses = append(addresses, s.Address)
	}
	return Decision{Join: addresses}
}

// unheard returns why a used registry may be among the peers although none has answered, or "".
func unheard(self peer.Hello, sights []ProbeResult) string {
	return cmp.Or(missing(sights), tooFew(self, gather(self, sights)))
}

// unused returns the answers of the nodes that have an unused registry.
func unused(sights []ProbeResult) []ProbeResult {
	return slices.DeleteFunc(slices.Clone(sights), func(s ProbeResult) bool { return s.Err != nil || !s.Hello.Unused })
}
