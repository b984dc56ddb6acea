package health

import (
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
)

// replacedShown is how long the note ClusterObjectWins is listed.
const replacedShown = 7 * 24 * time.Hour

// references returns the findings about the Secrets and ConfigMaps of a Kubernetes cluster. The part that needs a
// missing object reports that itself.
func references(k *api.KubernetesStatus, now time.Time) (all []problem.Problem) {
	if k == nil {
		return nil
	}
	unreadable := map[string][]string{} // objects, by their problem
	for _, r := range k.References {
		switch {
		case r.State == resource.ReferenceUnreadable && k.Error == "": // an outage has its own finding
			unreadable[r.Problem] = append(unreadable[r.Problem], r.Object)
		case r.State == resource.ReferenceDeleted:
			all = append(all, problem.ClusterObjectDeleted.New(r.Problem).About(r.Object).
				Titled(r.Object+" was deleted in the Kubernetes cluster, and its copy stays in force."))
		case r.State == resource.ReferenceFollowed && now.Sub(r.Replaced) < replacedShown:
			all = append(all, problem.ClusterObjectWins.New(
				"Both existed, so "+r.From.String()+" is in force. Change it with kubectl.").About(r.Object).
				Titled("The Kubernetes cluster's "+r.Object+" has replaced the registry's own."))
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(unreadable)) {
		all = append(all, problem.ClusterObjectUnreadable.New(cause).Affecting(unreadable[cause]...).
			Titled("Objects of the Kubernetes cluster may not be in force: "+strings.Join(unreadable[cause], ", ")+"."))
	}
	return all
}
