package imageapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	imagev1 "github.com/openshift/api/image/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// changed reports whether the image of a tag must be determined again. Its schedule and its reference policy do not
// matter for that.
func changed(was, is *imagev1.TagReference, namespace string) bool {
	if was == nil {
		return true
	}
	if is.From == nil {
		return false
	}
	from := corev1.ObjectReference{}
	if was.From != nil {
		from = *was.From
	}
	return cmp.Or(from.Namespace, namespace) != cmp.Or(is.From.Namespace, namespace) ||
		from.Kind != is.From.Kind || from.Name != is.From.Name ||
		was.Reference != is.Reference || was.ImportPolicy.ImportMode != is.ImportPolicy.ImportMode ||
		is.Generation != nil && *is.Generation == 0
}

// resolve sets a tag of the repository to the image that the spec names. It does nothing if only an import can tell, or
// if the source is a tag of the same stream that does not exist yet.
func (a *API) resolve(ctx context.Context, s *imagev1.ImageStream, t *imagev1.TagReference) error {
	if t.From == nil {
		return nil
	}
	if t.From.Kind == kindDockerImage {
		if !t.Reference {
			return a.mayImport(ctx, apiserver.Key{Namespace: s.Namespace, Name: s.Name}, Source{Name: t.From.Name})
		}
		refer(s, t)
		return nil
	}
	repo, name := sourceOf(s, t)
	source, err := a.source(ctx, repo, name)
	own := repo == repository(s.Namespace, s.Name)
	if errors.Is(err, meta.ErrNotFound) && own && t.From.Kind == kindStreamTag {
		return nil
	}
	if err == nil {
		err = a.Images.Tag(ctx, source, string(repository(s.Namespace, s.Name))+":"+t.Name)
	}
	if meta.Absent(err) {
		at := field.NewPath("spec", "tags").Key(t.Name).Child("from", "name")
		return apierrors.NewInvalid(imagev1.GroupVersion.WithKind("ImageStream").GroupKind(), s.Name,
			field.ErrorList{field.NotFound(at, t.From.Name)})
	}
	return answer(err, resource("imagestreamtags"), s.Name+":"+t.Name)
}

// refer makes a tag name an image of another registry, which is not imported.
func refer(s *imagev1.ImageStream, t *imagev1.TagReference) {
	h := imagev1.NamedTagEventList{Tag: t.Name}
	if old := statusTag(s, t.Name); old != nil {
		h = *old
	}
	h.Conditions = nil
	// The object keeps whole seconds. The event must not be older than the last push.
	now := time.Now().Add(time.Second).Truncate(time.Second)
	h.Items = append([]imagev1.TagEvent{{
		Created: metav1.NewTime(now), DockerImageReference: t.From.Name, Generation: *t.Generation,
	}}, h.Items...)
	setStatusTag(s, h)
}

// sourceOf returns the repository that a tag gets its image from, and the tag or the digest there.
func sourceOf(s *imagev1.ImageStream, t *imagev1.TagReference) (repo meta.RepoName, name string) {
	stream, name, ok := strings.Cut(t.From.Name, map[string]string{kindStreamTag: ":", kindStreamImage: "@"}[t.From.Kind])
	if !ok {
		stream, name = s.Name, t.From.Name
	}
	return repository(cmp.Or(t.From.Namespace, s.Namespace), stream), name
}

// source returns the full name of an image of a stream. name is a tag, a digest, or the beginning of a digest. If the
// user may not pull from the repository, the answer is the same as if there were no such image.
func (a *API) source(ctx context.Context, repo meta.RepoName, name string) (string, error) {
	if err := checkVisible(ctx, repo); err != nil {
		return "", err
	}
	s, err := a.read(repo, oneTag(name))
	if err != nil {
		return "", err
	}
	if e := latest(s, name); e != nil {
		return string(repo) + "@" + e.Image, nil
	}
	if s, err = a.read(repo, allTags()); err != nil {
		return "", err
	}
	e, err := imageEvent(s, name)
	if err != nil {
		return "", err
	}
	return string(repo) + "@" + e.Image, nil
}

// VerbImport is the verb for imports from any registry. Only administrators have the permission.
const VerbImport apiserver.Verb = "import"

// mayImport returns an error if the user may not import images into a stream.
func (a *API) mayImport(ctx context.Context, stream apiserver.Key, sources ...Source) error {
	r := resource("imagestreamimports")
	repo := string(repository(stream.Namespace, stream.Name))
	if err := apiserver.Authorize(ctx, VerbImport, repo, r, stream); !apierrors.IsForbidden(err) {
		return err
	}
	if err := apiserver.Authorize(ctx, apiserver.VerbUpdate, repo, r, stream); err != nil {
		return err
	}

	for _, source := range sources {
		if name := nameOf(source.Name); !a.Upstreams.MayImport(name) {
			return apierrors.NewForbidden(r, stream.Name, fmt.Errorf("only administrators may import %s; they can allow its "+
				"registry for all users with spec.allowedRegistriesForImport of image.config", name))
		}
		if err := a.Upstreams.CheckAccess(ctx, meta.RepoName(repo), source); err != nil {
			return answer(err, r, stream.Name)
		}
	}
	return nil
}
