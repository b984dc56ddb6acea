package imageapi

import (
	"context"
	"errors"
	"strings"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// streamImages returns the resource imagestreamimages: an image that a tag of a stream has or had.
func (a *API) streamImages() apiserver.Resource {
	return apiserver.Resource{
		Name: "imagestreamimages", Singular: "imagestreamimage", Kind: "ImageStreamImage",
		ShortNames: []string{"isimage"}, Namespaced: true,
		New:     func() runtime.Object { return new(imagev1.ImageStreamImage) },
		Columns: streamImageColumns(), Row: streamImageRow,
		Get: a.getStreamImage,
	}
}

func (a *API) getStreamImage(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
	r := resource("imagestreamimages")
	name, id, _ := strings.Cut(k.Name, "@")
	if name == "" || id == "" || strings.Contains(id, "@") {
		return nil, apierrors.NewBadRequest("the name of an image must have the form <image stream>@<digest>")
	}
	s, err := a.stream(ctx, apiserver.VerbGet, r, k, name, allTags())
	if err != nil {
		return nil, err
	}
	event, err := imageEvent(s, id)
	if errors.Is(err, meta.ErrConflict) {
		return nil, apierrors.NewConflict(r, k.Name, errors.New("several images have this digest prefix; "+
			"give more of the digest"))
	}
	if err != nil { // perhaps an image for one platform, which only an index names
		event.Image = id
		event.DockerImageReference = s.Status.DockerImageRepository + "@" + id
	}
	i, err := a.image(ctx, repository(s.Namespace, s.Name), digest.Digest(event.Image), true)
	if meta.Absent(err) || errors.Is(err, meta.ErrName) {
		return nil, apierrors.NewNotFound(r, k.Name)
	}
	if err != nil {
		return nil, err
	}
	i.DockerImageReference = event.DockerImageReference
	return &imagev1.ImageStreamImage{
		Namespace: s.Namespace, Name: k.Name, UID: i.UID, ResourceVersion: s.ResourceVersion,
		CreationTimestamp: i.CreationTimestamp, Annotations: s.Annotations,
		Image: *i,
	}, nil
}

// imageEvent returns the event with an image that a tag has or had. id is the digest or its beginning. imageEvent
// returns [meta.ErrNotFound], or [meta.ErrConflict] if there are several.
func imageEvent(s *imagev1.ImageStream, id string) (found imagev1.TagEvent, err error) {
	for _, h := range s.Status.Tags {
		for _, e := range h.Items {
			_, hex, _ := strings.Cut(e.Image, ":")
			if e.Image == "" || !strings.HasPrefix(e.Image, id) && !strings.HasPrefix(hex, id) {
				continue
			}
			if found.Image != "" && found.Image != e.Image {
				return found, meta.ErrConflict
			}
			found = e
		}
	}
	if found.Image == "" {
		return found, meta.ErrNotFound
	}
	return found, nil
}
