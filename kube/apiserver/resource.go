package apiserver

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
)

// A Resource is one resource of a version of an API group. It has only the verbs whose functions are not nil. All
// functions must be safe for concurrent use. They own the objects that they get, and must not change those that they
// have returned.
type Resource struct {
	Group, Version string
	// Name is the plural name in paths, for example "imagestreams". A subresource is a Resource of its own, with a name
	// like "imagestreams/status".
	Name       string
	Singular   string
	Kind       string // of the objects; those of a subresource may have another kind than their parent
	ShortNames []string
	Categories []string
	Namespaced bool

	// New returns an empty object, into which bodies are decoded.
	New func() runtime.Object
	// Columns describes the columns of tables. The first one has the name. Columns with a priority above 0 are for
	// wide tables. Row returns the cells of an object.
	Columns []metav1.TableColumnDefinition
	Row     func(runtime.Object) []any
	// GetRow and ListRows, if not nil, replace Get and List for tables that do not include the objects. They return a
	// [*Row], and a [*metav1.List] of such rows.
	GetRow   func(ctx context.Context, k Key) (runtime.Object, error)
	ListRows func(ctx context.Context, namespace string, o ListOptions) (runtime.Object, error)

	// Permit, if not nil, is asked before the body of a request is decoded. It returns an error if the user may not use
	// the verb on the object. If the name is empty, the question is about all objects of the namespace. The functions
	// below must still check the permission, because a body can have another name than it seems to have.
	Permit func(ctx context.Context, verb Verb, k Key) error

	Get func(ctx context.Context, k Key) (runtime.Object, error)
	// List returns a list kind with the objects that match o and that the user may read, sorted by namespace and name.
	// An empty namespace means all namespaces. The list has a resourceVersion from which Watch can continue.
	List func(ctx context.Context, namespace string, o ListOptions) (runtime.Object, error)
	// Watch returns the changes after o.ResourceVersion. If that version is too old, it returns a ResourceExpired error.
	// If o.ResourceVersion is "" or "0", the watch begins with an Added event for each object.
	Watch func(ctx context.Context, namespace string, o ListOptions) (watch.Interface, error)
	// Create stores a new object. It returns an AlreadyExists error if there is one with this name. Objects without a
	// namespace must be small, because they are questions that every user may ask.
	Create func(ctx context.Context, namespace string, obj runtime.Object, o WriteOptions) (runtime.Object, error)
	// Update calls change with the current object, or with nil if there is none, and stores the result. PUT and all
	// patches use it. If change returns an error, Update returns that error and stores nothing. Update may call change
	// again if another change came first.
	Update func(
		ctx context.Context, k Key, change func(old runtime.Object) (runtime.Object, error), o WriteOptions,
	) (obj runtime.Object, created bool, err error)
	// Delete returns the deleted object, or a Status. It must call o.Check with the current object before.
	Delete func(ctx context.Context, k Key, o WriteOptions) (runtime.Object, error)

	// Review, if not nil, makes the resource an admission webhook: it answers each POST to the path of the resource with
	// the AdmissionReview for the one in the body. The resource has only a group, a version and a name. Discovery leaves
	// it out.
	Review func(ctx context.Context, body []byte) (any, error)
}

// GroupResource returns the name of the resource for errors.
func (r *Resource) GroupResource() schema.GroupResource {
	return schema.GroupResource{Group: r.Group, Resource: r.Name}
}

func (r *Resource) groupVersion() schema.GroupVersion {
	return schema.GroupVersion{Group: r.Group, Version: r.Version}
}

// A Row has all that a table shows of an object.
type Row struct {
	metav1.PartialObjectMetadata
	Cells []any
}

// A Key names an object. Namespace is empty for resources without namespaces.
type Key struct{ Namespace, Name string }
