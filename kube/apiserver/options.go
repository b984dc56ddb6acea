package apiserver

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// ListOptions says which objects a client wants to list or to watch.
type ListOptions struct {
	// Limit is the largest number of objects in the answer. 0 means all.
	Limit int64
	// Part, if not nil, lets a resource bound its memory. With a Limit, the page may end early. Without one, the resource
	// may call Part with leading parts of the list, and returns the rest. All parts have the same metadata.
	Part func(list runtime.Object) error
	// Continue is the token in the metadata of the previous page. Each resource chooses what its tokens contain.
	Continue string
	// Name is the only object that the client wants, from the field selector metadata.name. "" means all.
	Name string
	// Labels and Fields are nil if the client has given no selector. Fields does not have metadata.name and
	// metadata.namespace. A resource must refuse fields that it does not know with a BadRequest error.
	Labels labels.Selector
	Fields fields.Selector
	// ResourceVersion is the version after which a watch begins. Lists may ignore it, because they return the newest
	// objects.
	ResourceVersion string
	// Bookmarks is true if the client of a watch accepts bookmark events.
	Bookmarks bool
}

// Matches reports whether an object has the name and the labels that the client wants. It ignores o.Fields.
func (o ListOptions) Matches(obj metav1.Object) bool {
	return (o.Name == "" || o.Name == obj.GetName()) && (o.Labels == nil || o.Labels.Matches(labels.Set(obj.GetLabels())))
}

// WriteOptions belongs to a change of an object.
type WriteOptions struct {
	// DryRun is true if the change must be checked but not stored.
	DryRun bool
	// FieldManager is the name of the program that makes the change.
	FieldManager string
	// ResourceVersion and UID must be those of the current object, if they are not empty. They are set for deletes only,
	// because the change function of an update checks them itself.
	ResourceVersion string
	UID             types.UID
}

// Check returns a Conflict error if the current object is not the one that the client wants to change.
func (o WriteOptions) Check(r schema.GroupResource, current metav1.Object) error {
	if o.UID != "" && o.UID != current.GetUID() {
		return apierrors.NewConflict(r, current.GetName(), errUID)
	}
	if o.ResourceVersion != "" && o.ResourceVersion != current.GetResourceVersion() {
		return apierrors.NewConflict(r, current.GetName(), errModified)
	}
	return nil
}
