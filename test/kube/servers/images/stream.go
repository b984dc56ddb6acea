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
	limits   limits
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
	stream.Generation = 1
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
	if !reflect.DeepEqual(before.Spec, stream.Spec) {
		stream.Generation++
	}
	s.locate(stream)
}

func (s streamStrategy) ValidateUpdate(ctx context.Context, obj, old runtime.Object) field.ErrorList {
	stream := obj.(*imagev1.ImageStream)
	before := old.(*imagev1.ImageStream)
	return append(s.resolve(ctx, before, stream), validateStream(stream)...)
}

// resolve records the image of each new or changed tag that names another stream, and checks the limits. Validation is
// the only step of the API machinery that may fail, so it happens there.
func (s streamStrategy) resolve(ctx context.Context, before, stream *imagev1.ImageStream) (errs field.ErrorList) {
	for i, t := range stream.Spec.Tags {
		unchanged := func(was imagev1.TagReference) bool { return was.Name == t.Name && reflect.DeepEqual(was.From, t.From) }
		if at := slices.IndexFunc(before.Spec.Tags, unchanged); at >= 0 {
			stream.Spec.Tags[i].Generation = before.Spec.Tags[at].Generation
			continue
		}
		stream.Spec.Tags[i].Generation = &stream.Generation
		if t.From == nil || t.From.Kind == "DockerImage" {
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
	if err := s.limits.exceeded(before, stream); err != nil {
		errs = append(errs, field.Forbidden(field.NewPath("imageStream"), err.Error()))
	}
	return errs
}

// event returns the event that gives a tag of stream the image from, which is named <stream>@<digest> or
// <stream>:<tag>. The event of a tag keeps its time.
func (s streamStrategy) event(
	ctx context.Context, stream *imagev1.ImageStream, from *corev1.ObjectReference,
) (imagev1.TagEvent, error) {
	name, digest, _ := strings.Cut(from.Name, "@")
	name, tag, _ := strings.Cut(name, ":")
	source, err := s.get(ctx, cmp.Or(from.Namespace, stream.Namespace), name)
	if err != nil {
		return imagev1.TagEvent{}, err
	}
	for _, h := range source.Status.Tags {
		for _, e := range h.Items {
			if e.Image != digest && h.Tag != tag {
				continue
			}
			// The integrated registry serves the image from the repository of each stream that has it.
			if s.registry != "" && e.DockerImageReference == source.Status.DockerImageRepository+"@"+e.Image {
				e.DockerImageReference = stream.Status.DockerImageRepository + "@" + e.Image
			}
			if tag == "" {
				e.Created = metav1.Now()
			}
			return e, nil
		}
	}
	return imagev1.TagEvent{}, apierrors.NewNotFound(imagev1.Resource("imagestreamimage"), from.Name)
}
