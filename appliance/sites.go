package appliance

import "skerry.dev/skerry/appliance/sites/node"

// openSites opens the part that has sites, or follows a centre.
func (a *Appliance) openSites() {
	a.sites = node.New(node.Config{
		Log: a.log, Meta: a.meta, Cluster: a.cluster, Objects: a.objects, Storage: a.storage, Kubernetes: a.kubernetes,
		CA: a.CA, Isolated: a.cfg.Isolated,
		Anchors: func(name string) []byte {
			if a.tls == nil {
				return nil
			}
			return a.tls.Anchors(name)
		},
		Later: func() node.Later { return node.Later{GC: a.gc, Policy: a.policy, Cache: a.cache, Importer: a.importer} },
	})
	a.objects.Brief, a.objects.Forecast = a.sites.Brief, a.sites.Forecast
}
