package standby

import (
	"k8s.io/apimachinery/pkg/labels"
)

// These are the names of OpenShift's objects, and of those in packaging/openshift and the manual.
const (
	namespace    = "openshift-image-registry"
	registryName = "image-registry" // of the Service, the old Deployment and Skerry's StatefulSet
	nodesService = "skerry-nodes"
	routeName    = "skerry"
	guardName    = "openshift.skerry.dev"
	fenceName    = "migration.skerry.dev"
	port         = "5000"

	// ServiceHost is the name under which the cluster reaches both registries.
	ServiceHost = registryName + "." + namespace + ".svc"

	sharedLabel = "docker-registry=default" // the pods of both registries have it
	hashLabel   = "pod-template-hash"       // only the old pods have it
	nameLabel   = "app.kubernetes.io/name"  // only Skerry's objects have it

	componentNote = "skerry.dev/standby" // the component standby gives the admission policy this annotation
)

// Facts describe a migration at one moment. The zero value means that there is none.
type Facts struct {
	selector   labels.Set // of the Service; nil if there is none
	ownService bool       // whether Skerry's manifests were applied to the Service
	namedPort  bool       // whether its targetPort is a name, which the old pods lack
	old        *oldRegistry

	// These facts are only for the status. They are incomplete if unread is set.
	own         labels.Set // of this pod
	noEndpoints bool       // whether the Service is known to lead to no ready pod
	unguarded   bool       // whether the admission policy was applied without the component standby
	fence       bool
	route       string // the host of the route for loads
	unread      error

	// unchecked is why the endpoints or the policy are unknown. Unlike unread, it hides no other fact.
	unchecked error
}

// An oldRegistry is the Deployment of the integrated registry.
type oldRegistry struct {
	paused   bool
	repels   bool              // whether its pods have a required anti-affinity, which also matches Skerry's pods
	settings map[string]string // the variables of its container
	pods     []oldPod          // without those that have ended or are ending; the newest first
}

// An oldPod is a pod of the integrated registry.
type oldPod struct {
	name   string
	ip     string
	labels labels.Set
}

// Standby reports whether the integrated registry still has the Service.
func (f Facts) Standby() bool { return f.old != nil && f.Pinned() }

// Pinned reports whether the Service is limited to the pods of the integrated registry, even if they are gone.
func (f Facts) Pinned() bool { return f.selector.Has(hashLabel) }

// SelectsBoth reports whether the Service sends requests to both registries.
func (f Facts) SelectsBoth() bool {
	_, old := f.servingPod()
	return old && f.selects(f.own)
}

// selectsNone reports whether the Service is known to have no pod of either registry.
func (f Facts) selectsNone() bool {
	_, old := f.servingPod()
	return f.own != nil && !old && !f.selects(f.own)
}

// servingPod returns a pod of the integrated registry that the Service selects.
func (f Facts) servingPod() (oldPod, bool) {
	if f.old == nil {
		return oldPod{}, false
	}
	for _, p := range f.old.pods {
		if f.selects(p.labels) {
			return p, true
		}
	}
	return oldPod{}, false
}

func (f Facts) selects(pod labels.Set) bool {
	return len(f.selector) > 0 && labels.SelectorFromValidatedSet(f.selector).Matches(pod)
}

// lacksManifests reports whether Skerry has got the Service, but its manifests still have the component standby.
func (f Facts) lacksManifests() bool { return f.selector.Has(nameLabel) && !f.ownService }

// underWay reports whether a migration has begun, and is not finished.
func (f Facts) underWay() bool { return f.old != nil || f.Pinned() || f.fence || f.lacksManifests() }
