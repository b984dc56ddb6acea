package resource

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// These annotations store an [Origin]. An apply by a user removes them.
const (
	copyNote     = ownPrefix + "copy-of"
	replacedNote = ownPrefix + "replaced-own"
)

// A Place is the location of an object in a Kubernetes cluster.
type Place struct {
	Namespace string `json:"namespace"` // the namespace of the object
	Name      string `json:"name"`      // the name of the object
}

// String returns NAMESPACE/NAME.
func (p Place) String() string { return p.Namespace + "/" + p.Name }

// An Origin marks a stored Secret or ConfigMap as the copy of an object of the Kubernetes cluster. It is zero for the
// registry's own objects.
type Origin struct {
	From Place `json:"from,omitzero"` // the object of which this is a copy; absent for an own object
	// Replaced is the time at which the copy replaced an own object with other data. It is zero if there was none.
	Replaced time.Time `json:"replaced,omitzero"`
}

// Copied reports whether the object is a copy.
func (o Origin) Copied() bool { return o.From != Place{} }

// OriginOf returns the origin of a stored object.
func OriginOf(doc []byte) (o Origin, err error) {
	var stored metav1.PartialObjectMetadata
	if err := json.Unmarshal(doc, &stored); err != nil {
		return o, fmt.Errorf("read stored object: %w", err)
	}
	o.From.Namespace, o.From.Name, _ = strings.Cut(stored.Annotations[copyNote], "/")
	o.Replaced, _ = time.Parse(time.RFC3339, stored.Annotations[replacedNote]) // zero without the annotation
	return o, nil
}

// annotate stores the origin in an object.
func (o Origin) annotate(object metav1.Object) {
	about := metaOf(object)
	if o.Copied() {
		metav1.SetMetaDataAnnotation(about, copyNote, o.From.String())
	}
	if !o.Replaced.IsZero() {
		metav1.SetMetaDataAnnotation(about, replacedNote, o.Replaced.UTC().Format(time.RFC3339))
	}
}

// A Search asks a Kubernetes cluster for a Secret or a ConfigMap.
type Search struct {
	Reference
	// ByCluster is set if an object of the cluster has the reference. Only then can a new copy come from OpenShift's
	// namespaces.
	ByCluster bool
	Last      Place // the origin of the registry's copy; zero if it has none
}

// Found is the result of a [Search]. If Doc and Problem are empty, the cluster is known to have no such object.
type Found struct {
	Doc     []byte // as the registry stores it
	At      Place  // where the object is, or else where users should create it
	Problem string // why the object, or a preferred one, cannot be read; with the remedy
}

// A ReferenceState tells which object is in force for a [Reference].
type ReferenceState string

// These are the states of a reference.
const (
	ReferenceOwn        ReferenceState = "Own"        // the registry's own object
	ReferenceFollowed   ReferenceState = "Followed"   // the cluster's object
	ReferenceDeleted    ReferenceState = "Deleted"    // the last copy of an object that the cluster no longer has
	ReferenceMissing    ReferenceState = "Missing"    // none
	ReferenceUnreadable ReferenceState = "Unreadable" // the stored object, if any; the cluster may have another
)

// A ReferenceStatus is the state of a Secret or a ConfigMap that a registry in Kubernetes uses.
type ReferenceStatus struct {
	Object string         `json:"object"` // such as secret/NAME
	State  ReferenceState `json:"state"`  // Own, Followed, Deleted, Missing or Unreadable
	Origin
	Problem string `json:"problem,omitempty"` // what is wrong, with the remedy
}
