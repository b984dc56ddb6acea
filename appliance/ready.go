package appliance

import (
	"slices"

	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/openshift/ready"
	"skerry.dev/skerry/kube/resource"
)

// checker returns the part that answers skerry ready.
func (a *Appliance) checker() *ready.Checker {
	return &ready.Checker{
		Whole:   whole.Checker{Meta: a.meta.DB, Stat: a.storage.Glance, Read: a.storage.ReadBlob},
		Updates: a.updates, Places: a.cache.Places, Ours: a.objects.Ours, CA: a.caOf, Confirm: a.cluster.Confirm,
		Authenticate: a.access.Authority.Authenticate, Cluster: ready.ReadCluster(a.kube),
	}
}

// caOf returns the own CA, unless a proxy or a route shows another certificate for host.
func (a *Appliance) caOf(host string) []byte {
	name, _ := naming.Split(host)
	route := func(r resource.Route) bool { return naming.SameHost(r.Hostname, name) }
	if a.cfg.Front().Has(naming.Host(host)) || slices.ContainsFunc(a.objects.Effective().Routes, route) {
		return nil
	}
	return a.CA()
}
