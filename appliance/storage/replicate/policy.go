package replicate

import "errors"

// ErrCopies is returned if a blob has fewer copies than the policy demands, or in fewer places, and the policy refuses
// such pushes.
var ErrCopies = errors.New("too few copies")

// copiesDefault is the number of copies if Policy.Copies is 0.
const copiesDefault = 2

// A Policy determines how many copies each blob has and how they are spread, in the terms of Kubernetes'
// topologySpreadConstraints. The zero Policy has two copies and no constraints; see [DefaultPolicy].
type Policy struct {
	// Copies is how many nodes hold each blob, if there are as many nodes that keep blobs. 0 means 2.
	Copies int
	// Host is the constraint for kubernetes.io/hostname, and Zone that for topology.kubernetes.io/zone.
	Host, Zone Constraint
}

// A Constraint determines how copies are spread over hosts or zones.
type Constraint struct {
	// MaxSkew is the greatest difference between the numbers of copies in two domains. 0 disables the constraint. Since no
	// host ever gets two copies, all values above 0 mean the same for hosts.
	MaxSkew int
	// Refuse corresponds to whenUnsatisfiable. If true (DoNotSchedule), a push fails if its copies are not spread in time.
	// If false (ScheduleAnyway), the push is accepted.
	Refuse bool
}

// DefaultPolicy returns the policy that applies without configuration. It demands two copies on two hosts, and refuses
// pushes otherwise. It prefers two zones but does not demand them, because the loss of a zone must not stop pushes.
func DefaultPolicy() Policy {
	return Policy{Copies: copiesDefault, Host: Constraint{MaxSkew: 1, Refuse: true}, Zone: Constraint{MaxSkew: 1}}
}

// copies returns the number of copies, with the default applied.
func (p Policy) copies() int {
	if p.Copies <= 0 {
		return copiesDefault
	}
	return p.Copies
}

// A Rule is what a Policy demands with the current nodes: how many hosts and how many zones hold each blob.
type Rule struct {
	Copies int
	Zones  int
}

// Rule returns what p demands if copies can be on the given places. It also counts places that are full or away,
// because a node that is down for a while must not weaken the demand. Without places it returns the zero Rule.
func (p Policy) Rule(places []Place) Rule {
	hosts := make(map[string]bool)
	zones := make(map[string]bool)
	for _, pl := range places {
		hosts[pl.Host] = true
		zones[pl.Zone] = true
	}
	r := Rule{Copies: min(p.copies(), len(hosts))}
	r.Zones = min(r.Copies, 1)
	if skew := p.Zone.MaxSkew; skew > 0 && r.Copies > 0 {
		// Copies in all zones can always be spread evenly. While one zone has no copy, no other zone may have more than
		// maxSkew.
		r.Zones = min(len(zones), (r.Copies+skew-1)/skew)
	}
	return r
}

// meets reports whether copies on these places satisfy the rule.
func (r Rule) meets(places []Place) bool {
	hosts, zones := spread(places)
	return hosts >= r.Copies && zones >= r.Zones
}

// spread returns the numbers of different hosts and zones.
func spread(places []Place) (hosts, zones int) {
	for i, p := range places {
		newHost, newZone := true, true
		for _, before := range places[:i] { // there are only a few places, so a map would cost more
			newHost = newHost && before.Host != p.Host
			newZone = newZone && before.Zone != p.Zone
		}
		if newHost {
			hosts++
		}
		if newZone {
			zones++
		}
	}
	return hosts, zones
}
