package health

import (
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
)

// replacedShown is how long a note says that an object of the Kubernetes cluster has replaced one of the registry.
const replacedShown = 7 * 24 * time.Hour

// references returns the findings about the Secrets and ConfigMaps of a Kubernetes cluster. The part that needs a
// missing object reports that itself.
func references(k *api.KubernetesStatus, now time.Time) (all []Finding) {
	if k == nil {
		return nil
	}
	unreadable := map[string][]string{} // objects, by their problem
	for _, r := range k.References {
		switch {
		case r.State == resource.ReferenceUnreadable && k.Error == "": // an outage has its own finding
			unreadable[r.Problem] = append(unreadable[r.Problem], r.Object)
		case r.State == resource.ReferenceDeleted:
			all = append(all, Finding{
				Warning, "ClusterObjectDeleted",
				r.Object + " was deleted in the Kubernetes cluster, and its copy stays in force.", r.Problem,
			})
		case r.State == resource.ReferenceFollowed && now.Sub(r.Replaced) < replacedShown:
			all = append(all, Finding{
				Note, "ClusterObjectWins", "The Kubernetes cluster's " + r.Object + " has replaced the registry's own.",
				"Both existed, so " + r.From.String() + " is in force. Change it with kubectl.",
			})
		}
	}
	for _, problem := range slices.Sorted(maps.Keys(unreadable)) {
		all = append(all, Finding{
			Warning, "ClusterObjectUnreadable",
			"Objects of the Kubernetes cluster may not be in force: " + strings.Join(unreadable[problem], ", ") + ".", problem,
		})
	}
	return all
}
