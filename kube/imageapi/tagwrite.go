package imageapi

import (
	"context"
	"errors"
	"fmt"
	"slices"

	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// createStreamTag adds a tag to the spec of a stream. It creates the stream if there is none.
func (a *API) createStreamTag(
	ctx context.Context, namespace string, obj runtime.Object, o apiserver.WriteOptions,
) (runtime.Object, error) {
	r := resource("imagestreamtags")
	t := obj.(*imagev1.ImageStreamTag)
	k := apiserver.Key{Namespace: namespace, Name: t.Name}
	if t.Tag == nil {
		t.Tag = new(imagev1.TagReference)
	}
	out, _, err := a.writeTag(ctx, k, o, func(s *imagev1.ImageStream, tag string) (*imagev1.ImageStreamTag, error) {
		if specTag(s, tag) != nil {
			return nil, apierrors.NewAlreadyExists(r, t.Name)
		}
		return t, nil
	})
	return out, err
}

// updateStreamTag changes a tag in the spec of a stream. It creates the tag and the stream if they do not exist.
func (a *API) updateStreamTag(
	ctx context.Context, k apiserver.Key, change func(runtime.Object) (runtime.Object, error), o apiserver.WriteOptions,
) (runtime.Object, bool, error) {
	return a.writeTag(ctx, k, o, func(s *imagev1.ImageStream, tag string) (*imagev1.ImageStreamTag, error) {
		var old runtime.Object
		if specTag(s, tag) != nil || statusTag(s, tag) != nil {
			old = newStreamTag(s, tag)
		}
		obj, err := change(old)
		if err != nil {
			return nil, err
		}
		t := obj.(*imagev1.ImageStreamTag)
		if t.Tag == nil && specTag(s, tag) == nil {
			return nil, apierrors.NewBadRequest(fmt.Sprintf("the tag %s was pushed and has no spec; set the field tag", k.Name))
		}
		return t, nil
	})
}

// writeTag stores what f returns for a tag. created reports whether the spec of the stream did not have the tag.
func (a *API) writeTag(
	ctx context.Context, k apiserver.Key, o apiserver.WriteOptions,
	f func(s *imagev1.ImageStream, tag string) (*imagev1.ImageStreamTag, error),
) (t *imagev1.ImageStreamTag, created bool, err error) {
	name, tag, err := splitTag(k.Name)
	if err != nil {
		return nil, false, err
	}
	r := resource("imagestreamtags")
	s, _, err := a.write(ctx, r, k, name, o.DryRun, func(s *imagev1.ImageStream) (*imagev1.ImageStream, error) {
		if s == nil {
			s = newStream(repository(k.Namespace, name))
		}
		t, err := f(s, tag)
		if err != nil {
			return nil, err
		}
		was := specTag(s, tag)
		created = was == nil
		spec := t.Tag
		if spec == nil {
			spec = was
		}
		spec = spec.DeepCopy()
		spec.Name = tag
		if t.Annotations != nil {
			spec.Annotations = t.Annotations
		}
		setSpecTag(s, *spec)
		return s, nil
	})
	if err != nil {
		return nil, false, err
	}
	t = newStreamTag(s, tag)
	if t.Image.Name != "" {
		err = a.fill(ctx, s, &t.Image)
	}
	return t, created, err
}

// deleteTag returns a function that deletes a tag with its spec and its history. The stream stays, even without a tag.
func (a *API) deleteTag(
	plural string,
) func(ctx context.Context, k apiserver.Key, o apiserver.WriteOptions) (runtime.Object, error) {
	r := resource(plural)
	return func(ctx context.Context, k apiserver.Key, o apiserver.WriteOptions) (runtime.Object, error) {
		name, tag, err := splitTag(k.Name)
		if err != nil {
			return nil, err
		}
		s, err := a.stream(ctx, apiserver.VerbDelete, r, k, name, oneTag(tag))
		if err != nil {
			return nil, err
		}
		if err := o.Check(r, s); err != nil {
			return nil, err
		}
		if specTag(s, tag) == nil && statusTag(s, tag) == nil {
			return nil, apierrors.NewNotFound(r, k.Name)
		}
		done := &metav1.Status{Status: metav1.StatusSuccess}
		if o.DryRun {
			return done, nil
		}
		return done, answer(a.removeTag(ctx, repository(k.Namespace, name), tag), r, k.Name)
	}
}

// removeTag deletes a tag. The object of the stream is written first, because the stream would end with its last image
// otherwise.
func (a *API) removeTag(ctx context.Context, repo meta.RepoName, tag string) error {
	if err := a.forget(ctx, repo, ""); err != nil {
		return err
	}
	if _, err := a.Meta.ResolveTag(repo, meta.Tag(tag)); err == nil { // otherwise the tag never got an image
		if err := a.Images.Delete(ctx, string(repo)+":"+tag); err != nil {
			return err
		}
	}
	return a.forget(ctx, repo, tag)
}

// forget removes a tag from the object of a stream. It writes the object if there is none.
func (a *API) forget(ctx context.Context, repo meta.RepoName, tag string) error {
	for range triesMax {
		s, version, err := a.current(repo)
		if err != nil || s == nil {
			return err
		}
		size := func() int { return len(s.Spec.Tags) + len(ownStatus(s)) }
		before := size()
		s.Spec.Tags = slices.DeleteFunc(s.Spec.Tags, func(t imagev1.TagReference) bool { return t.Name == tag })
		s.Status.Tags = slices.DeleteFunc(s.Status.Tags, func(h imagev1.NamedTagEventList) bool { return h.Tag == tag })
		if size() < before {
			s.Generation++
		} else if version != 0 {
			return nil
		}
		if err = a.store(ctx, repo, s, version); !errors.Is(err, meta.ErrConflict) {
			return err
		}
	}
	return meta.ErrConflict
}
