package imageapi

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	imagev1 "github.com/openshift/api/image/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// triesMax is how often a change is tried again because another one came first.
const triesMax = 10

// An editFunc changes a stream. It gets nil if there is none, and must return a new object or an error.
type editFunc func(old *imagev1.ImageStream) (*imagev1.ImageStream, error)

// write stores what f makes of a stream, if the user may push to its repository. First, it sets the tags whose source
// has changed. r and k describe the object that the client changes. created reports whether there was no stream
// before.
func (a *API) write(
	ctx context.Context, r schema.GroupResource, k apiserver.Key, name string, dryRun bool, f editFunc,
) (s *imagev1.ImageStream, created bool, err error) {
	repo := repository(k.Namespace, name)
	if err := apiserver.Authorize(ctx, apiserver.VerbUpdate, string(repo), r, k); err != nil {
		return nil, false, err
	}
	if a.ReadOnly() && !dryRun {
		return nil, false, answer(errReadOnly, r, k.Name)
	}
	a.confirm(ctx)
	for range triesMax {
		old, version, err := a.current(repo)
		if err != nil {
			return nil, false, err
		}
		created = old == nil
		s, err = f(old.DeepCopy())
		if err == nil {
			s, err = a.replace(ctx, repo, old, s, version, dryRun)
		}
		if !errors.Is(err, meta.ErrConflict) {
			return s, created, answer(err, r, k.Name)
		}
	}
	return nil, false, apierrors.NewServerTimeout(r, "update", 1)
}

// replace stores a stream in the place of old, which can be nil, and returns the result. It returns
// [meta.ErrConflict] if the object of the stream does not have the given version any more.
func (a *API) replace(
	ctx context.Context, repo meta.RepoName, old, next *imagev1.ImageStream, version uint64, dryRun bool,
) (*imagev1.ImageStream, error) {
	if old == nil {
		old = newStream(repo)
	}
	moved := prepare(old, next, imagev1.ImportModeType(a.Upstreams.ImportMode()))
	if errs := validateStream(next); len(errs) > 0 {
		return nil, invalidObject("ImageStream", next.Name, errs)
	}
	var own []*imagev1.TagReference // tags for which the repository changes; the others only add to the document
	for _, t := range moved {
		if t.From == nil || t.From.Kind != kindDockerImage {
			own = append(own, t)
		} else if err := a.resolve(ctx, next, t); err != nil {
			return nil, err
		}
	}
	if _, err := document(next); err != nil { // before tags are set, and also in a dry run
		return nil, err
	}
	if dryRun {
		return next, nil
	}
	for _, t := range own {
		if err := a.resolve(ctx, next, t); err != nil {
			return nil, err
		}
	}
	if err := a.store(ctx, repo, next, version); err != nil {
		return nil, err
	}
	return a.read(repo, allTags())
}

// current returns the stream for a repository, and the version of its object. It returns nil if there is no stream.
func (a *API) current(repo meta.RepoName) (s *imagev1.ImageStream, version uint64, err error) {
	known, err := a.Meta.Stream(repo)
	if errors.Is(err, meta.ErrNotFound) {
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, err
	}
	epoch, err := a.epoch()
	if err != nil {
		return nil, 0, err
	}
	s, err = a.view(known, max(known.Version, epoch))
	return s, known.Object.Version, err
}

// newStream returns a stream that was just created.
func newStream(repo meta.RepoName) *imagev1.ImageStream {
	s := &imagev1.ImageStream{
		UID: types.UID(uuid.NewString()), CreationTimestamp: metav1.NewTime(time.Now().Truncate(time.Second)),
	}
	s.Namespace, s.Name = split(repo)
	return s
}

// prepare sets the fields of next that clients cannot choose: the generation of the stream, which counts the changes
// of the spec, and those of the tags. It returns the tags whose source has changed. mode is for tags without an
// import mode.
func prepare(old, next *imagev1.ImageStream, mode imagev1.ImportModeType) (moved []*imagev1.TagReference) {
	next.Namespace = old.Namespace
	next.Name = old.Name
	next.UID = old.UID
	next.CreationTimestamp = old.CreationTimestamp
	next.GenerateName = ""
	next.DeletionTimestamp = nil
	next.Finalizers = nil
	slices.SortStableFunc(next.Spec.Tags, func(a, b imagev1.TagReference) int { return strings.Compare(a.Name, b.Name) })
	for i := range next.Spec.Tags {
		t := &next.Spec.Tags[i]
		if t.ImportPolicy.ImportMode == "" {
			t.ImportPolicy.ImportMode = mode
		}
		if t.ReferencePolicy.Type == "" {
			t.ReferencePolicy.Type = imagev1.SourceTagReferencePolicy
		}
		// Clients may only set the generation to 0, which asks for another import.
		if was := specTag(old, t.Name); was != nil && (t.Generation == nil || *t.Generation != 0) {
			t.Generation = was.Generation
		}
	}
	if next.Generation = old.Generation; next.Generation == 0 || !equality.Semantic.DeepEqual(old.Spec, next.Spec) {
		next.Generation++
	}
	for i := range next.Spec.Tags {
		if t := &next.Spec.Tags[i]; changed(specTag(old, t.Name), t, next.Namespace) {
			t.Generation = new(next.Generation)
			moved = append(moved, t)
		}
	}
	return moved
}

// store writes the object of a stream. version is that of the object that it replaces, or 0 if there was none. store
// returns [meta.ErrConflict] if another one is there.
func (a *API) store(ctx context.Context, repo meta.RepoName, s *imagev1.ImageStream, version uint64) error {
	doc, err := document(s)
	if err != nil {
		return err
	}
	put := func(ctx context.Context) error {
		r := meta.Resource{Kind: meta.StreamKind, Name: string(repo), Version: version, Doc: doc}
		_, err := a.Meta.PutResource(ctx, r)
		return err
	}
	if version != 0 {
		return put(ctx)
	}
	// The metadata cannot refuse to replace an object that another client creates at the same time.
	return a.Meta.Locked(ctx, meta.StreamKind+"/"+string(repo), func(ctx context.Context) error {
		if _, err := a.Meta.Resource(meta.StreamKind, "", string(repo)); !errors.Is(err, meta.ErrNotFound) {
			return errors.Join(err, meta.ErrConflict)
		}
		return put(ctx)
	})
}

// ownStatus returns the part of the status that the repository does not have.
func ownStatus(s *imagev1.ImageStream) (all []imagev1.NamedTagEventList) {
	for _, h := range s.Status.Tags {
		kept := imagev1.NamedTagEventList{Tag: h.Tag, Conditions: h.Conditions}
		for _, e := range h.Items {
			if e.DockerImageReference != s.Status.DockerImageRepository+"@"+e.Image {
				kept.Items = append(kept.Items, e)
			}
		}
		if len(kept.Items)+len(kept.Conditions) > 0 {
			all = append(all, kept)
		}
	}
	return all
}
