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
	"k8s.io/apimachinery/pkg/util/validation/field"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// mappings returns the resource imagestreammappings, which sets a tag to an image. In OpenShift, it also creates the
// image. Here, the registry must have the image already.
func (a *API) mappings() apiserver.Resource {
	return apiserver.Resource{
		Name: "imagestreammappings", Singular: "imagestreammapping", Kind: "ImageStreamMapping", Namespaced: true,
		New:    func() runtime.Object { return new(imagev1.ImageStreamMapping) },
		Create: a.createMapping,
	}
}

func (a *API) createMapping(
	ctx context.Context, namespace string, obj runtime.Object, o apiserver.WriteOptions,
) (runtime.Object, error) {
	m := obj.(*imagev1.ImageStreamMapping)
	r := resource("imagestreammappings")
	k := apiserver.Key{Namespace: namespace, Name: m.Name}
	s, err := a.stream(ctx, apiserver.VerbUpdate, r, k, m.Name, noTags())
	if err != nil {
		return nil, err
	}
	tag := cmp.Or(m.Tag, imagev1.DefaultImageTag)
	invalid := func(problem *field.Error) error {
		return apierrors.NewInvalid(imagev1.GroupVersion.WithKind("ImageStreamMapping").GroupKind(), m.Name,
			field.ErrorList{problem})
	}
	if _, err := meta.ParseTag(tag); err != nil {
		return nil, invalid(field.Invalid(field.NewPath("tag"), tag, "is not a valid tag"))
	}
	at := field.NewPath("image", "metadata", "name")
	d, err := digest.Parse(m.Image.Name)
	if err != nil {
		return nil, invalid(field.Invalid(at, m.Image.Name, "must be the digest of an image"))
	}
	repo, err := a.placeOf(ctx, repository(s.Namespace, s.Name), d)
	if meta.Absent(err) {
		return nil, invalid(field.Invalid(at, m.Image.Name,
			"the registry does not have this image; push it, or run oc import-image"))
	}
	if err == nil && !o.DryRun {
		err = a.Images.Tag(ctx, string(repo)+"@"+d.String(), string(repository(s.Namespace, s.Name))+":"+tag)
	}
	if err != nil {
		return nil, answer(err, r, m.Name)
	}
	return &metav1.Status{Status: metav1.StatusSuccess}, nil
}

// placeOf returns a repository that has an image and from which the user may pull. If first is one of them, placeOf
// returns first. If there is none, it returns [meta.ErrNotFound].
func (a *API) placeOf(ctx context.Context, first meta.RepoName, d digest.Digest) (meta.RepoName, error) {
	repos, err := a.Meta.StreamsWith(d)
	if err != nil {
		return "", err
	}
	if slices.Contains(repos, first) {
		repos = append([]meta.RepoName{first}, repos...)
	}
	for _, repo := range repos {
		may, err := mayPull(ctx, repo)
		if err != nil {
			return "", err
		}
		if !may {
			continue
		}
		if _, err := a.Meta.Manifest(repo, d); !meta.Absent(err) {
			return repo, err
		}
	}
	return "", meta.ErrNotFound
}
