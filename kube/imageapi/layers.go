package imageapi

import (
	"context"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	imagev1 "github.com/openshift/api/image/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// layers returns the subresource imagestreams/layers: the blobs of all images that the tags of a stream have or had.
func (a *API) layers() apiserver.Resource {
	return apiserver.Resource{
		Name: "imagestreams/layers", Kind: "ImageStreamLayers", Namespaced: true,
		New: func() runtime.Object { return new(imagev1.ImageStreamLayers) },
		Get: a.getLayers,
	}
}

func (a *API) getLayers(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
	s, err := a.stream(ctx, apiserver.VerbGet, resource("imagestreams/layers"), k, k.Name, allTags())
	if err != nil {
		return nil, err
	}
	l := layerList{a, repository(k.Namespace, k.Name), &imagev1.ImageStreamLayers{
		ObjectMeta: s.ObjectMeta,
		Blobs:      map[string]imagev1.ImageLayerData{}, Images: map[string]imagev1.ImageBlobReferences{},
	}}
	for _, h := range s.Status.Tags {
		for _, e := range h.Items {
			if e.Image == "" { // in another registry
				continue
			}
			if err := l.add(digest.Digest(e.Image)); err != nil {
				return nil, err
			}
		}
	}
	return l.out, ctx.Err()
}

// A layerList collects the images of a repository and their blobs.
type layerList struct {
	*API
	repo meta.RepoName
	out  *imagev1.ImageStreamLayers
}

// add adds an image, and the images for single platforms that it consists of.
func (l layerList) add(d digest.Digest) error {
	if _, known := l.out.Images[d.String()]; known {
		return nil
	}
	m, err := l.Meta.Manifest(l.repo, d)
	if meta.Absent(err) { // it was pruned, or it is a platform that was not pushed
		l.out.Images[d.String()] = imagev1.ImageBlobReferences{ImageMissing: true}
		return nil
	}
	if err != nil {
		return err
	}
	parts := manifest.Stored(m.Payload)
	l.out.Blobs[d.String()] = imagev1.ImageLayerData{MediaType: m.MediaType, LayerSize: new(int64(len(m.Payload)))}
	blob := func(b ocispec.Descriptor) string {
		l.out.Blobs[b.Digest.String()] = imagev1.ImageLayerData{MediaType: b.MediaType, LayerSize: &b.Size}
		return b.Digest.String()
	}
	var image imagev1.ImageBlobReferences
	if parts.Config != nil {
		image.Config = new(blob(*parts.Config))
	}
	for _, b := range parts.Layers {
		image.Layers = append(image.Layers, blob(b))
	}
	for _, one := range parts.Manifests {
		image.Manifests = append(image.Manifests, one.Digest.String())
	}
	l.out.Images[d.String()] = image // before its parts, which can name it again
	for _, one := range parts.Manifests {
		if err := l.add(one.Digest); err != nil {
			return err
		}
	}
	return nil
}
