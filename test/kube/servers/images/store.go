package main

import (
	"context"

	imagev1 "github.com/openshift/api/image/v1"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage/storagebackend"
)

// backend says how objects are kept in etcd.
type backend struct{ storagebackend.Config }

func (b backend) GetRESTOptions(r schema.GroupResource, _ runtime.Object) (generic.RESTOptions, error) {
	return generic.RESTOptions{
		StorageConfig: b.ForResource(r), ResourcePrefix: r.Resource,
		Decorator: registry.StorageWithCacher(), DeleteCollectionWorkers: 1,
	}, nil
}

// A resource is a kind that is kept, with everything that clients can do to one.
type resource struct {
	*registry.Store
	faults *faults
}

// Watch is the store's, but ends when a test wants watches to expire.
func (r resource) Watch(ctx context.Context, options *internalversion.ListOptions) (watch.Interface, error) {
	w, err := r.Store.Watch(ctx, options)
	if err != nil {
		return nil, err
	}
	return r.faults.follow(w), nil
}

// writeStrategy is a strategy for everything that is done to objects.
type writeStrategy interface {
	rest.RESTCreateStrategy
	rest.RESTUpdateStrategy
}

// open prepares the store of a kind.
func open(
	b backend, s writeStrategy, plural, singular string, object, list func() runtime.Object,
) (*registry.Store, error) {
	store := &registry.Store{
		NewFunc: object, NewListFunc: list,
		DefaultQualifiedResource: imagev1.Resource(plural), SingularQualifiedResource: imagev1.Resource(singular),
		CreateStrategy: s, UpdateStrategy: s, DeleteStrategy: s,
		TableConvertor: rest.NewDefaultTableConvertor(imagev1.Resource(plural)),
		Decorator:      untype,
	}
	return store, store.CompleteWithOptions(&generic.StoreOptions{RESTOptions: b})
}

// untype takes from the items of a list what only objects by themselves tell: their kind.
func untype(o runtime.Object) {
	switch o := o.(type) {
	case *imagev1.ImageStreamList:
		for i := range o.Items {
			o.Items[i].TypeMeta = metav1.TypeMeta{}
		}
	case *imagev1.ImageList:
		for i := range o.Items {
			o.Items[i].TypeMeta = metav1.TypeMeta{}
		}
	}
}

// streams are the ImageStreams as the other resources use them. Errors name the resource that
// the client asked for, which is why the context of its request must come along.
type streams struct {
	users, wholly *registry.Store // by what may be written
}

func (s streams) get(ctx context.Context, name string) (*imagev1.ImageStream, error) {
	o, err := s.users.Get(ctx, name, &metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return o.(*imagev1.ImageStream), nil
}

func (s streams) getFrom(ctx context.Context, namespace, name string) (*imagev1.ImageStream, error) {
	return s.get(request.WithNamespace(ctx, namespace), name)
}

// update writes spec and status of a stream.
func (s streams) update(ctx context.Context, stream *imagev1.ImageStream) error {
	_, _, err := s.wholly.Update(ctx, stream.Name, rest.DefaultUpdatedObjectInfo(stream),
		rest.ValidateAllObjectFunc, rest.ValidateAllObjectUpdateFunc, false, &metav1.UpdateOptions{})
	return err
}
