package kubernetes

import "skerry.dev/skerry/appliance/api"

// Serves reports whether there is a Kubernetes cluster, and whether it has an API group apart from this registry.
func (i *Integration) Serves(group string) bool { return i.kube != nil && i.kube.Serves(group) }

// apis returns the APIs that the registry can use, and for what. If the cluster does not serve an API, the entry says
// what happens instead. The connection checks the APIs every 15 seconds.
func (i *Integration) apis() (all []api.KubernetesAPI) {
	for _, g := range []struct{ group, with, without string }{
		{"image.openshift.io", "image streams follow the repositories", "workloads follow tags by their annotations"},
		{
			"imageregistry.operator.openshift.io", "its Config and ImagePruner configure the registry",
			"skerry apply configures the registry",
		},
		{"config.openshift.io", "its Image has host names and certificates; ClusterOperator", "skerry apply has them"},
		{"route.openshift.io", "routes lead here", "see the next two"},
		{"gateway.networking.k8s.io", "routes of a Gateway lead here, if one is named", "an Ingress leads here"},
		{"networking.k8s.io", "an Ingress leads here, where there is nothing better", "nothing leads here"},
		{"user.openshift.io", "not used: the cluster says itself who is in which group", "not missed"},
	} {
		found := api.KubernetesAPI{Group: g.group, Served: i.kube.Serves(g.group), Use: g.without}
		if found.Served {
			found.Use = g.with
		} else if g.group == "image.openshift.io" && i.kube.ServiceName() != "" {
			found.Served = true
			found.Use = "this registry has the image streams of the cluster; workloads follow tags"
		}
		all = append(all, found)
	}
	return all
}
