package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/resource"
)

// pullTokenNote is the annotation of OpenShift's pull secrets that contain the token of a service account.
const pullTokenNote = "openshift.io/internal-registry-auth-token.service-account" //nolint:gosec // only a name

// A Source reads the Secrets and ConfigMaps of a cluster. Every node may use it, also concurrently.
type Source struct{ Cluster *kube.Cluster }

// Home returns the registry's namespace.
func (s Source) Home() string { return s.Cluster.Home() }

// InPod reports whether the registry runs in the cluster.
func (s Source) InPod() bool { return s.Cluster.Pod().Name != "" }

// Find returns the object from the first place that has it.
func (s Source) Find(ctx context.Context, q resource.Search) resource.Found {
	var none resource.Found
	if len(validation.IsDNS1123Subdomain(q.Name)) > 0 {
		return none // no object can have this name
	}
	k, _ := resource.KindOf(q.Kind)
	for _, p := range s.places(q) {
		object, err := s.Cluster.Objects(kindOf(k).resource()).Namespace(p.Namespace).Get(ctx, p.Name, metav1.GetOptions{})
		switch {
		case err == nil:
			found := asCopy(object, q.Reference)
			found.Problem = cmp.Or(found.Problem, none.Problem)
			return found
		case apierrors.IsNotFound(err):
			if p.Namespace == s.Home() || s.Cluster.Serves(configGroup) {
				none.At = cmp.Or(none.At, p)
			}
		case !apierrors.IsForbidden(err):
			return resource.Found{Problem: failure(err)}
		case !s.mayExist(ctx, p):
			continue
		case p == q.Last: // an object of a later place must not replace the copy
			return resource.Found{Problem: s.forbidden(p.Namespace)}
		default:
			none.Problem = cmp.Or(none.Problem, s.forbidden(p.Namespace))
		}
	}
	return none
}

// places returns the possible locations of an object, the preferred one first.
func (s Source) places(q resource.Search) []resource.Place {
	home := resource.Place{Namespace: s.Home(), Name: q.Name}
	all := clusterPlaces(q, home)
	switch {
	case q.ByCluster:
		return all
	case q.Last != home && slices.Contains(all, q.Last): // the copy is from the time of the cluster's objects
		return []resource.Place{home, q.Last}
	}
	return []resource.Place{home}
}

// clusterPlaces returns the possible locations of an object that one of the cluster's objects names.
func clusterPlaces(q resource.Search, home resource.Place) []resource.Place {
	k, _ := resource.KindOf(q.Kind)
	all := slices.Compact([]resource.Place{{Namespace: k.Namespace, Name: q.Name}, home})
	switch q.Reference {
	case resource.Reference{Kind: resource.SecretKind, Name: resource.PullSecret}:
		// OpenShift's operator has left a copy of the global pull secret, which nothing updates.
		return slices.Insert(all, 0, resource.Place{Namespace: resource.ConfigMapNamespace, Name: "pull-secret"})
	case resource.Reference{Kind: resource.SecretKind, Name: resource.StorageSecret}:
		return append(all, resource.Place{Namespace: k.Namespace, Name: resource.CloudSecret})
	}
	return all
}

// mayExist reports whether a forbidden place can have an object. Reading from a missing namespace is forbidden, too.
func (s Source) mayExist(ctx context.Context, p resource.Place) bool {
	if p.Namespace == s.Home() {
		return true
	}
	_, err := s.Cluster.Objects(namespaces().resource()).Get(ctx, p.Namespace, metav1.GetOptions{})
	return !apierrors.IsNotFound(err)
}

// forbidden describes the missing permission for a namespace, and its remedy.
func (s Source) forbidden(namespace string) string {
	problem := "the registry may not read from the namespace " + namespace + "; "
	switch {
	case namespace == s.Home():
		return problem + "restore the Role skerry:operator of the chart, or of packaging/kubernetes/operator.yaml"
	case s.Cluster.Serves(configGroup):
		return problem + "apply packaging/openshift/trust.yaml"
	}
	return problem + "move its objects to the namespace " + s.Home() + ", and delete " + namespace
}

// failure describes a failed request. It omits the details of the network, which differ each time.
func failure(err error) string {
	if status := new(apierrors.StatusError); errors.As(err, &status) {
		return "the API server reports an error: " + status.Error()
	}
	return "the API server does not respond"
}

// asCopy returns an object under the name of r, without the fields that this version does not know. It rejects the
// tokens of service accounts, because they would give the registry's administrators rights in the cluster.
func asCopy(object *unstructured.Unstructured, r resource.Reference) resource.Found {
	at := resource.Place{Namespace: object.GetNamespace(), Name: object.GetName()}
	notes := object.GetAnnotations()
	if !r.Optional() && (notes[corev1.ServiceAccountNameKey] != "" || notes[pullTokenNote] != "") {
		return resource.Found{Problem: fmt.Sprintf(
			"%s %s has the token of a service account, which is never copied; use another name", r.Kind, at)}
	}
	object.SetName(r.Name)
	doc, _, err := known(object)
	if err != nil {
		return resource.Found{Problem: fmt.Sprintf("correct %s %s: %v", r.Kind, at, err)}
	}
	return resource.Found{Doc: doc, At: at}
}

// known returns the document of an object for the registry, and the fields that it omits because this version does not
// know them. An upgrade of the cluster may add and fill such fields.
func known(object *unstructured.Unstructured) (doc []byte, unknown []string, err error) {
	if doc, err = json.Marshal(bare(object)); err != nil {
		return nil, nil, fmt.Errorf("write object: %w", err)
	}
	return resource.Known(doc)
}
