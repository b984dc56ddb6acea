package imageapi

import (
	"context"

	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// streams returns the resource imagestreams.
func (a *API) streams() apiserver.Resource {
	return apiserver.Resource{
		Name: "imagestreams", Singular: "imagestream", Kind: "ImageStream", ShortNames: []string{"is"},
		Categories: []string{"all"}, Namespaced: true,
		New:     func() runtime.Object { return new(imagev1.ImageStream) },
		Columns: streamColumns(), Row: streamRow, GetRow: a.getStreamRow, ListRows: a.listStreamRows,
		Get: a.getStream, List: a.listStreams, Watch: a.watchStreams,
		Create: a.createStream, Update: a.updateStream, Delete: a.deleteStream,
	}
}

func (a *API) getStream(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
	return a.stream(ctx, apiserver.VerbGet, resource("imagestreams"), k, k.Name, allTags())
}

func (a *API) listStreams(ctx context.Context, namespace string, o apiserver.ListOptions) (runtime.Object, error) {
	wrap := func(m metav1.ListMeta, items []imagev1.ImageStream) runtime.Object {
		return &imagev1.ImageStreamList{ListMeta: m, Items: items}
	}
	return list(ctx, a, namespace, o, wrap, func(p *page[imagev1.ImageStream], repo meta.RepoName) error {
		s, err := a.read(repo, allTags())
		if err == nil {
			p.add(string(repo), s, *s)
		}
		return err
	})
}

func (a *API) createStream(
	ctx context.Context, namespace string, obj runtime.Object, o apiserver.WriteOptions,
) (runtime.Object, error) {
	s := obj.(*imagev1.ImageStream)
	r := resource("imagestreams")
	k := apiserver.Key{Namespace: namespace, Name: s.Name}
	s, _, err := a.write(ctx, r, k, s.Name, o.DryRun, func(old *imagev1.ImageStream) (*imagev1.ImageStream, error) {
		if old != nil {
			return nil, apierrors.NewAlreadyExists(r, s.Name)
		}
		s.Status = imagev1.ImageStreamStatus{}
		return s, nil
	})
	return s, err
}

func (a *API) updateStream(
	ctx context.Context, k apiserver.Key, change func(runtime.Object) (runtime.Object, error), o apiserver.WriteOptions,
) (runtime.Object, bool, error) {
	r := resource("imagestreams")
	return a.write(ctx, r, k, k.Name, o.DryRun, func(old *imagev1.ImageStream) (*imagev1.ImageStream, error) {
		var before runtime.Object
		status := imagev1.ImageStreamStatus{}
		if old != nil {
			before, status = old, *old.Status.DeepCopy()
		}
		obj, err := change(before)
		if err != nil {
			return nil, err
		}
		s := obj.(*imagev1.ImageStream)
		s.Status = status
		return s, nil
	})
}

// deleteStream deletes the repository, as skerry rm does, and the object of the stream.
func (a *API) deleteStream(ctx context.Context, k apiserver.Key, o apiserver.WriteOptions) (runtime.Object, error) {
	r := resource("imagestreams")
	s, err := a.stream(ctx, apiserver.VerbDelete, r, k, k.Name, allTags())
	if err != nil {
		return nil, err
	}
	if err := o.Check(r, s); err != nil || o.DryRun {
		return s, err
	}
	repo := repository(k.Namespace, k.Name)
	if known, err := a.Meta.Stream(repo); err == nil && !known.Created.IsZero() { // otherwise there is only an object
		if err := a.Images.Delete(ctx, string(repo)); err != nil {
			return nil, answer(err, r, k.Name)
		}
	}
	if err := a.Meta.DeleteResource(ctx, meta.StreamKind, "", string(repo)); err != nil && !meta.Absent(err) {
		return nil, answer(err, r, k.Name)
	}
	return s, nil
}
