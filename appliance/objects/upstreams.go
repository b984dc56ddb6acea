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
