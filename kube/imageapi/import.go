package imageapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

// Upstreams has the images of other registries. The names of images begin with the registry, for example
// quay.io/team/app:v1. The methods return errors as [Images] does.
type Upstreams interface {
	// MayImport reports whether all users may import from a repository into streams to which they may push. Otherwise
	// only administrators may do that, because this registry uses its own credentials.
	MayImport(repository string) bool
	// CheckAccess returns [apiserver.ErrForbidden] if such a user would get a private source only by these credentials.
	CheckAccess(ctx context.Context, into meta.RepoName, source Source) error
	// ImportMode returns the mode of imports for which the client gives none.
	ImportMode() string
	// Tags returns the tags of a repository.
	Tags(ctx context.Context, repository string) ([]string, error)
	// Digest returns the digest that an image has now.
	Digest(ctx context.Context, image string) (digest.Digest, error)
	// Find returns the manifest of an image, and stores nothing.
	Find(ctx context.Context, image string) (meta.Manifest, error)
	// Import copies an image, sets its tag, and returns its digest. The quotas apply, as to a push. It returns
	// [tagmove.ErrKept] if the tag keeps the image of a user.
	Import(ctx context.Context, i Import) (digest.Digest, error)
}

// An Import is the copy of an image into the repository of a stream.
type Import struct {
	Image    string
	Repo     meta.RepoName
	Tag      meta.Tag
	Mode     string // with Legacy, only the image for one platform is copied from an index
	Actor    string
	Transfer tagmove.Transfer // Named or Repeated
}

// A Source is what a user wants to read from another registry.
type Source struct {
	Name string // of an image; with All, of a repository
	All  bool   // the user wants the list of tags
}

// A TagWaitsError of [Upstreams.Import] means that the tag keeps its image until the new one is admitted.
type TagWaitsError interface {
	error
	// Outdated reports whether the import should be repeated now. That changes only with the metadata.
	Outdated() bool
}

// imports returns the resource imagestreamimports. It exists only as a request.
func (a *API) imports() apiserver.Resource {
	return apiserver.Resource{
		Name: "imagestreamimports", Singular: "imagestreamimport", Kind: "ImageStreamImport", Namespaced: true,
		New:     func() runtime.Object { return new(imagev1.ImageStreamImport) },
		Columns: columns("Name"),
		Row:     func(o runtime.Object) []any { return []any{o.(*imagev1.ImageStreamImport).Name} },
		Create:  a.createImport,
	}
}

// A tagImport is a tag that gets, or was to get, an image of another registry.
type tagImport struct {
	transfer tagmove.Transfer
	kept     bool // the tag keeps the image of a user

	tag       string // of the stream; "" if the client only wants to see the image
	from      string
	policy    imagev1.TagImportPolicy
	reference imagev1.TagReferencePolicy
	// generation is that of the tag for which the import began. If the tag has another one at the end, the result is
	// obsolete. It is nil if a client asks for the import, because then the import itself changes the tag.
	generation *int64
	status     *imagev1.ImageImportStatus
	held       TagWaitsError // nil unless the import has failed with it
}

// createImport reads images from other registries. If the client wants to import them, it stores them in the stream.
func (a *API) createImport(
	ctx context.Context, namespace string, obj runtime.Object, o apiserver.WriteOptions,
) (runtime.Object, error) {
	i := obj.(*imagev1.ImageStreamImport)
	r := resource("imagestreamimports")
	k := apiserver.Key{Namespace: namespace, Name: i.Name}
	repo := repository(namespace, i.Name)
	if err := checkImportSize(i); err != nil {
		return nil, err
	}
	if errs := validateImport(i); len(errs) > 0 {
		return nil, invalidObject("ImageStreamImport", i.Name, errs)
	}
	if err := a.mayImport(ctx, k, sourcesOf(i)...); err != nil {
		return nil, err
	}

	store := i.Spec.Import && !o.DryRun
	if a.ReadOnly() && store {
		return nil, answer(errReadOnly, r, i.Name)
	}
	a.confirm(ctx)
	s, _, err := a.current(repo)
	if err != nil {
		return nil, err
	}
	if s == nil && i.ResourceVersion != "" {
		return nil, apierrors.NewNotFound(resource("imagestreams"), i.Name)
	}
	if s != nil {
		known := apiserver.WriteOptions{ResourceVersion: i.ResourceVersion, UID: i.UID}
		if err := known.Check(resource("imagestreams"), s); err != nil {
			return nil, err
		}
	}

	i.Status = imagev1.ImageStreamImportStatus{}
	all := a.wanted(ctx, i)
	for _, listed := range all[len(i.Spec.Images):] { // a public repository can have private tags
		if err := a.mayImport(ctx, k, Source{Name: listed.from}); err != nil {
			return nil, err
		}
	}

	for _, w := range all {
		*w.status = a.fetch(ctx, repo, w, store, apiserver.UserFrom(ctx).String())
	}
	sumUp(i.Status.Repository)
	ended := outcome.Of(ctx)
	ended.DryRun, ended.Err = !store, firstFailure(i.Status)
	if store {
		i.Status.Import, err = a.record(ctx, repo, all)
	}
	return i, answer(err, r, i.Name)
}

// firstFailure returns why an image or the repository of an import has failed, or nil.
func firstFailure(s imagev1.ImageStreamImportStatus) error {
	for _, image := range s.Images {
		if image.Status.Status == metav1.StatusFailure {
			return errors.New(image.Status.Message)
		}
	}
	if r := s.Repository; r != nil && r.Status.Status == metav1.StatusFailure {
		return errors.New(r.Status.Message)
	}
	return nil
}

// sourcesOf returns the images and the repository that a client wants to import.
func sourcesOf(i *imagev1.ImageStreamImport) (all []Source) {
	for _, image := range i.Spec.Images {
		all = append(all, Source{Name: image.From.Name})
	}
	if r := i.Spec.Repository; r != nil {
		all = append(all, Source{Name: r.From.Name, All: true})
	}
	return all
}

// wanted returns what a client wants to import. The results go into the status of i.
func (a *API) wanted(ctx context.Context, i *imagev1.ImageStreamImport) (all []*tagImport) {
	i.Status.Images = make([]imagev1.ImageImportStatus, len(i.Spec.Images))
	for n, image := range i.Spec.Images {
		w := &tagImport{
			from: image.From.Name, policy: image.ImportPolicy, reference: image.ReferencePolicy, status: &i.Status.Images[n],
		}
		w.tag = tagOf(image.From.Name)
		if image.To != nil {
			w.tag = image.To.Name
		}
		all = append(all, w)
	}
	if i.Spec.Repository == nil {
		return all
	}
	spec := i.Spec.Repository
	status := new(imagev1.RepositoryImportStatus)
	i.Status.Repository = status
	tags, err := a.Upstreams.Tags(ctx, spec.From.Name)
	if err != nil {
		status.Status = statusOf(err)
		return all
	}
	tags, status.AdditionalTags = mostImportant(tags)
	status.Images = make([]imagev1.ImageImportStatus, len(tags))
	for n, tag := range tags {
		all = append(all, &tagImport{
			tag: tag, from: spec.From.Name + ":" + tag, policy: spec.ImportPolicy, reference: spec.ReferencePolicy,
			status: &status.Images[n],
		})
	}
	return all
}

// sumUp sets the status of an import of a whole repository.
func sumUp(r *imagev1.RepositoryImportStatus) {
	if r == nil || r.Status.Status != "" {
		return
	}
	failures := 0
	for _, i := range r.Images {
		if i.Image == nil {
			failures++
		}
	}
	r.Status.Status = metav1.StatusSuccess
	if failures > 0 {
		r.Status = metav1.Status{
			Status: metav1.StatusFailure, Reason: "ImportFailed",
			Message: fmt.Sprintf("%d of %d images from this repository failed to import", failures, len(r.Images)),
		}
	}
}

// fetch reads an image from its registry. With store, it imports the image and sets the tag.
func (a *API) fetch(
	ctx context.Context, repo meta.RepoName, w *tagImport, store bool, actor string,
) (status imagev1.ImageImportStatus) {
	status.Tag = tagOf(w.from)
	var image *imagev1.Image
	var err error
	if store && w.tag != "" {
		var d digest.Digest
		mode := cmp.Or(string(w.policy.ImportMode), a.Upstreams.ImportMode())
		d, err = a.Upstreams.Import(ctx, Import{w.from, repo, meta.Tag(w.tag), mode, actor, w.transfer})
		w.kept = errors.Is(err, tagmove.ErrKept)
		if err == nil {
			image, err = a.image(ctx, repo, d, true)
		}
	} else {
		var m meta.Manifest
		if m, err = a.Upstreams.Find(ctx, w.from); err == nil {
			image = a.describe(ctx, repo, m, false)
		}
	}
	if err != nil {
		w.held, _ = errors.AsType[TagWaitsError](err)
		status.Status = statusOf(err)
		if w.policy.Insecure {
			status.Status.Message += "; importPolicy.insecure has no effect here: insecure registries are those in " +
				"spec.registrySources.insecureRegistries of image.config"
		}
		return status
	}
	image.DockerImageReference = nameOf(w.from) + "@" + image.Name
	status.Status.Status = metav1.StatusSuccess
	status.Image = image
	return status
}

// statusOf returns the status of an import that failed.
func statusOf(err error) metav1.Status {
	var known apierrors.APIStatus
	if err = answer(err, resource("images"), ""); !errors.As(err, &known) {
		known = apierrors.NewInternalError(err)
	}
	return known.Status()
}

// tagOf returns the tag in the name of an image, or latest. It returns "" if the name has a digest.
func tagOf(image string) string {
	r, err := reference.Parse(image)
	if tagged, is := r.(reference.Tagged); is && err == nil {
		return tagged.Tag()
	}
	if _, is := r.(reference.Digested); is {
		return ""
	}
	return imagev1.DefaultImageTag
}

// nameOf returns the name of an image without its tag and its digest.
func nameOf(image string) string {
	if r, err := reference.Parse(image); err == nil {
		if named, is := r.(reference.Named); is {
			return named.Name()
		}
	}
	return image
}

func validateImport(i *imagev1.ImageStreamImport) (errs field.ErrorList) {
	spec := field.NewPath("spec")
	source := func(from corev1.ObjectReference, at *field.Path) {
		if from.Kind != kindDockerImage {
			errs = append(errs, field.NotSupported(at.Child("kind"), from.Kind, []string{kindDockerImage}))
		} else if _, err := reference.Parse(from.Name); err != nil {
			errs = append(errs, field.Invalid(at.Child("name"), from.Name, err.Error()))
		}
	}
	for n, image := range i.Spec.Images {
		at := spec.Child("images").Index(n)
		source(image.From, at.Child("from"))
		if image.To == nil {
			continue
		}
		if _, err := meta.ParseTag(image.To.Name); err != nil {
			errs = append(errs, field.Invalid(at.Child("to", "name"), image.To.Name, "is not a valid tag"))
		}
	}
	if r := i.Spec.Repository; r != nil {
		at := spec.Child("repository", "from")
		source(r.From, at)
		if nameOf(r.From.Name) != r.From.Name {
			errs = append(errs, field.Invalid(at.Child("name"), r.From.Name, "must be a repository, without a tag or a digest"))
		}
	} else if len(i.Spec.Images) == 0 {
		errs = append(errs, field.Required(spec.Child("images"), "name an image or a repository"))
	}
	return errs
}
