package kube

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
)

// pageMax is how many objects are read at once. A hundred pods take some megabytes.
const pageMax = 100

// source lists and watches the objects of the Informer. It reduces each page to what is kept before it reads the next
// one, so that it never has all objects of a large cluster in memory.
func (i *Informer[T]) source() pagedSource {
	objects := i.cluster.Objects(i.resource)
	return pagedSource{&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			if o.ResourceVersion == "0" {
				o.ResourceVersion = "" // do not read from a cache, which may lack our own changes
			}
			if o.Limit > pageMax {
				o.Limit = pageMax
			}
			list, err := objects.List(ctx, o)
			if err != nil {
				return nil, err
			}
			page := &listPage{
				ResourceVersion: list.GetResourceVersion(), Continue: list.GetContinue(),
			}
			for n := range list.Items {
				page.Items = append(page.Items, i.reduce(&list.Items[n]))
			}
			return page, nil
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			w, err := objects.Watch(ctx, o)
			if err != nil {
				return nil, err
			}
			return watch.Filter(w, func(e watch.Event) (watch.Event, bool) {
				if o, is := e.Object.(*unstructured.Unstructured); is && e.Type != watch.Error && e.Type != watch.Bookmark {
					e.Object = i.reduce(o)
				}
				return e, true
			}), nil
		},
	}}
}

// A pagedSource gives the first objects by a list, and not by a watch. A server that does not know such watches, as
// older servers of image streams, would never say that all objects have come.
type pagedSource struct{ *cache.ListWatch }

// IsWatchListSemanticsUnSupported tells a reflector to list.
func (pagedSource) IsWatchListSemanticsUnSupported() bool { return true }

// reduce returns the kept part of an object.
func (i *Informer[T]) reduce(o *unstructured.Unstructured) *trimmedObject[T] {
	k := &trimmedObject[T]{value: i.keep(o)}
	k.Name = o.GetName()
	k.Namespace = o.GetNamespace()
	k.ResourceVersion = o.GetResourceVersion()
	return k
}

// trimmedObject is the kept part of an object. It is an object itself, because reflectors accept nothing else.
type trimmedObject[T any] struct {
	metav1.TypeMeta
	metav1.ObjectMeta
	value T
}

// entry returns the kept part as the Informer stores it.
func (o *trimmedObject[T]) entry() entry[T] { return entry[T]{o.ResourceVersion, o.value} }

// DeepCopyObject implements [runtime.Object]. It does not copy the value, which never changes.
func (o *trimmedObject[T]) DeepCopyObject() runtime.Object {
	c := *o
	return &c
}

// listPage is a part of a list of objects.
type listPage struct {
	metav1.TypeMeta
	metav1.ListMeta
	Items []runtime.Object
}

// DeepCopyObject implements [runtime.Object].
func (p *listPage) DeepCopyObject() runtime.Object {
	c := *p
	return &c
}
