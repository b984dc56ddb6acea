package objects

import (
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
)

// Upstreams are the Upstream objects, by name and by registry. They are immutable, and the zero value is empty.
type Upstreams struct {
	Set[resource.Upstream]
	hosts Set[Set[resource.Upstream]] // by naming.Host of the registry
}

// Of returns the objects whose registry is host, in any spelling.
func (u Upstreams) Of(host string) Set[resource.Upstream] {
	all, _ := u.hosts.Get(naming.Host(host))
	return all
}

// LogsIn reports whether the cache of an upstream may use the credentials for other registries (ADR 292).
func (u Upstreams) LogsIn(one resource.Upstream) bool {
	if one.Login != nil {
		return *one.Login
	}
	return len(u.Beside(one)) == 0
}

// Beside returns the other upstreams of the same registry, in the order of their names.
func (u Upstreams) Beside(one resource.Upstream) (others []resource.Upstream) {
	for name, other := range u.Of(one.Registry).All() {
		if name != one.Name {
			others = append(others, other)
		}
	}
	return others
}

// UndecidedBeside returns the only other upstream of the same registry, if that upstream has no spec.login.
func (u Upstreams) UndecidedBeside(one resource.Upstream) (other resource.Upstream, is bool) {
	others := u.Beside(one)
	if len(others) != 1 || others[0].Login != nil {
		return other, false
	}
	return others[0], true
}

// With returns upstreams in which name is one.
func (u Upstreams) With(name string, one resource.Upstream) Upstreams {
	u = u.Without(name)
	return Upstreams{u.Set.With(name, one), u.hosts.With(naming.Host(one.Registry), u.Of(one.Registry).With(name, one))}
}

// Without returns upstreams that have no object called name.
func (u Upstreams) Without(name string) Upstreams {
	old, is := u.Get(name)
	if !is {
		return u
	}
	host := naming.Host(old.Registry)
	others := u.Of(old.Registry).Without(name)
	if others.Len() == 0 {
		return Upstreams{u.Set.Without(name), u.hosts.Without(host)}
	}
	return Upstreams{u.Set.Without(name), u.hosts.With(host, others)}
}
