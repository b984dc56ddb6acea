package main

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"

	imagev1 "github.com/openshift/api/image/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// streamStrategy is for streams. Users write the spec, and a tag that names an image of a stream is resolved at once.
type streamStrategy struct {
	strategy
	registry string // host of the integrated registry; it may be empty
	get      func(ctx context.Context, namespace, name string) (*imagev1.ImageStream, error)
	wholly   bool // the server itself writes, so the status counts too
}

// locate writes the stream's repository into its status.
func (s streamStrategy) locate(stream *imagev1.ImageStream) {
	stream.Status.DockerImageRepository = stream.Spec.DockerImageRepository
	if s.registry != "" {
		stream.Status.DockerImageRepository = s.registry + "/" + stream.Namespace + "/" + stream.Name
	}
}

func (s streamStrategy) PrepareForCreate(_ context.Context, obj runtime.Object) {
	stream := obj.(*imagev1.ImageStream)
	stream.Status = imagev1.ImageStreamStatus{}
	s.locate(stream)
}

func (s streamStrategy) Validate(ctx context.Context, obj runtime.Object) field.ErrorList {
	stream := obj.(*imagev1.ImageStream)
	return append(s.resolve(ctx, &imagev1.ImageStream{}, stream), validateStream(stream)...)
}

func (s streamStrategy) PrepareForUpdate(_ context.Context, obj, old runtime.Object) {
	stream := obj.(*imagev1.ImageStream)
	before := old.(*imagev1.ImageStream)
	if !s.wholly {
		before.Status.DeepCopyInto(&stream.Status)
	}
	s.locate(stream)
}

func (s streamStrategy) ValidateUpdate(ctx context.Context, obj, old runtime.Object) field.ErrorList {
	stream := obj.(*imagev1.ImageStream)
	before := old.(*imagev1.ImageStream)
	return append(s.resolve(ctx, before, stream), validateStream(stream)...)
}

// resolve records the image of each new or changed tag that names an ImageStreamImage. Validation is the only step of
// the API machinery that may fail, so it happens there.
func (s streamStrategy) resolve(ctx context.Context, before, stream *imagev1.ImageStream) (errs field.ErrorList) {
	for _, t := range stream.Spec.Tags {
		unchanged := func(was imagev1.TagReference) bool { return was.Name == t.Name && reflect.DeepEqual(was.From, t.From) }
		if t.From == nil || t.From.Kind != "ImageStreamImage" || slices.ContainsFunc(before.Spec.Tags, unchanged) {
			continue
		}
		event, err := s.event(ctx, stream, t.From)
		if err != nil {
			at := field.NewPath("spec", "tags").Key(t.Name).Child("from", "name")
			errs = append(errs, field.Invalid(at, t.From.Name, err.Error()))
			continue
		}
		addEvent(stream, t.Name, event)
	}
	return errs
}

// event returns the event that gives a tag of stream the image from, which is named <stream>@<digest>.
func (s streamStrategy) event(
	ctx context.Context, stream *imagev1.ImageStream, from *corev1.ObjectReference,
) (imagev1.TagEvent, error) {
	name, digest, _ := strings.Cut(from.Name, "@")
	source, err := s.get(ctx, cmp.Or(from.Namespace, stream.Namespace), name)
	if err != nil {
		return imagev1.TagEvent{}, err
	}
	for _, h := range source.Status.Tags {
		for _, e := range h.Items {
			if e.Image != digest {
				continue
			}
			// The integrated registry serves the image from the repository of each stream that has it.
			if s.registry != "" && e.DockerImageReference == source.Status.DockerImageRepository+"@"+digest {
				e.DockerImageReference = stream.Status.DockerImageRepository + "@" + digest
			}
			e.Created = metav1.Now()
			return e, nil
		}
	}
	return imagev1.TagEvent{}, apierrors.NewNotFound(imagev1.Resource("imagestreamimage"), digest)
}
