package imageapi

import (
	"cmp"
	"context"
	"slices"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// images returns the resource images: the manifests of all streams that the user may see.
func (a *API) images() apiserver.Resource {
	return apiserver.Resource{
		Name: "images", Singular: "image", Kind: "Image",
		New:     func() runtime.Object { return new(imagev1.Image) },
		Columns: imageColumns(), Row: imageRow,
		Get: a.getImage, List: a.listImages,
	}
}

// getImage returns an image from the first stream that has it and that the user may see.
func (a *API) getImage(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
	absent := apierrors.NewNotFound(resource("images"), k.Name)
	d, err := digest.Parse(k.Name)
	if err != nil {
		return nil, absent
	}
	a.confirm(ctx)
	repo, err := a.placeOf(ctx, "", d)
	if meta.Absent(err) {
		return nil, absent
	}
	if err != nil {
		return nil, err
	}
	i, err := a.image(ctx, repo, d, true)
	if meta.Absent(err) { // deleted meanwhile
		return nil, absent
	}
	return i, err
}

// listImages lists images without the metadata from their configurations.
func (a *API) listImages(ctx context.Context, _ string, o apiserver.ListOptions) (runtime.Object, error) {
	if err := checkFields(o); err != nil {
		return nil, err
	}

	p := newPage(ctx, a, o, func(m metav1.ListMeta, items []imagev1.Image) runtime.Object {
		return &imagev1.ImageList{ListMeta: m, Items: items}
	})
	count := imagesAtOnce
	if o.Limit > 0 && o.Labels == nil {
		count = int(min(o.Limit, imagesAtOnce)) + 1 // one more shows whether the list continues
	}

	for {
		places, err := a.nextImages(ctx, o, count)
		if err != nil {
			return nil, err
		}

		for _, place := range places {
			o.Continue = place.digest.String()
			i, err := a.image(ctx, place.repo, place.digest, false)
			if meta.Absent(err) {
				continue
			}
			if err != nil {
				return nil, err
			}
			if !p.add(o.Continue, i, *i) {
				return p.list(), p.err
			}
		}
		if len(places) < count {
			return p.list(), nil
		}
	}
}

// imagesAtOnce is how many images one scan of all streams selects. The metadata has no index in the order of the list.
const imagesAtOnce = 20_000

// An imagePlace is an image with the first stream that has it.
type imagePlace struct {
	digest digest.Digest
	repo   meta.RepoName
}

// nextImages returns the first count images after the continue token that the user may see, sorted by digest.
func (a *API) nextImages(ctx context.Context, o apiserver.ListOptions, count int) (next []imagePlace, err error) {
	trim := func() {
		slices.SortFunc(next, func(a, b imagePlace) int {
			return cmp.Or(cmp.Compare(a.digest, b.digest), cmp.Compare(a.repo, b.repo))
		})
		next = slices.CompactFunc(next, func(a, b imagePlace) bool { return a.digest == b.digest })
		next = next[:min(len(next), count)]
	}

	err = a.each(ctx, "", apiserver.ListOptions{}, func(repo meta.RepoName) (goOn bool, err error) {
		places, err := a.Meta.Places([]meta.RepoName{repo})
		for d := range places {
			wanted := o.Name == "" || o.Name == d.String()
			if wanted && d.String() > o.Continue {
				next = append(next, imagePlace{d, repo})
			}
			if len(next) == 2*count {
				trim()
			}
		}
		return true, err
	})
	trim()
	return next, err
}

// fill adds to an image of a stream what its manifest and its configuration say. It keeps the name and the reference.
func (a *API) fill(ctx context.Context, s *imagev1.ImageStream, i *imagev1.Image) error {
	full, err := a.image(ctx, repository(s.Namespace, s.Name), digest.Digest(i.Name), true)
	if meta.Absent(err) { // pruned, or deleted meanwhile
		return nil
	}
	if err != nil {
		return err
	}
	full.DockerImageReference = i.DockerImageReference
	*i = *full
	return nil
}
