package imagestream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	imagev1 "github.com/openshift/api/image/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// These are annotations that registries set on images (openshift/image-registry, manifestservice.go).
const (
	annotationManaged = "openshift.io/image.managed"
	annotationOrder   = "image.openshift.io/dockerLayersOrder"
	annotationStored  = "image.openshift.io/manifestBlobStored"
)

// A BlobReader reads a small blob of a repository. It returns [meta.ErrNotFound] if the repository does not have the
// blob, and [plain.ErrLimit] if the blob has more than bytesMax.
type BlobReader func(ctx context.Context, repo meta.RepoName, d digest.Digest, bytesMax int) ([]byte, error)

// NewImage returns the Image for a manifest of a repository, with the fields that OpenShift's registry sets, and the
// parsed manifest. host is the name of this registry, and blob reads the configuration of an image.
func NewImage(
	ctx context.Context, host string, blob BlobReader, repo meta.RepoName, m meta.Manifest,
) (imagev1.Image, manifest.Manifest, error) {
	return Config{Host: func() string { return host }, Blob: blob}.image(ctx, repo, m)
}

// image returns the Image for a manifest, with the fields that OpenShift's registry sets. The API server reads metadata
// from the manifest and the configuration, and stores neither.
func (c Config) image(
	ctx context.Context, repo meta.RepoName, m meta.Manifest,
) (imagev1.Image, manifest.Manifest, error) {
	in := manifest.Stored(m.Payload)
	i := imagev1.Image{
		Name:        m.Digest.String(),
		Annotations: map[string]string{annotationManaged: "true", annotationStored: "true", annotationOrder: ""},

		DockerImageReference:         fmt.Sprintf("%s/%s@%s", c.Host(), repo, m.Digest),
		DockerImageManifest:          string(m.Payload),
		DockerImageManifestMediaType: m.MediaType,
	}
	if len(in.Manifests) > 0 || in.Config == nil {
		namePlatforms(&i, in.Manifests)
		return i, in, nil
	}
	i.Annotations[annotationOrder] = imagev1.DockerImageLayersOrderAscending
	for _, l := range in.Layers {
		i.DockerImageLayers = append(i.DockerImageLayers,
			imagev1.ImageLayer{Name: l.Digest.String(), LayerSize: l.Size, MediaType: l.MediaType})
	}
	if in.Config.Size > configMax {
		return i, in, nil
	}
	config, err := c.Blob(ctx, repo, in.Config.Digest, configMax)
	if errors.Is(err, plain.ErrLimit) || errors.Is(err, meta.ErrNotFound) || plain.CheckJSON(config) != nil {
		return i, in, nil // another attempt would have the same result
	}
	if err != nil {
		return i, in, fmt.Errorf("%w: configuration of %s: %w", errUnreadable, m.Digest, err)
	}
	i.DockerImageConfig = string(config)
	return i, in, nil
}

// unknown stands for a platform that an index does not name. The API server refuses an index with an empty platform.
const unknown = "unknown"

// namePlatforms fills in the platforms that an index does not name. The API server would read them from the manifest,
// so the manifest is left out.
func namePlatforms(i *imagev1.Image, manifests []ocispec.Descriptor) {
	named := func(d ocispec.Descriptor) bool {
		return d.Platform != nil && d.Platform.Architecture != "" && d.Platform.OS != ""
	}
	if !slices.ContainsFunc(manifests, func(d ocispec.Descriptor) bool { return !named(d) }) {
		return
	}
	i.DockerImageManifest = ""
	for _, d := range manifests {
		p := ocispec.Platform{}
		if d.Platform != nil {
			p = *d.Platform
		}
		i.DockerImageManifests = append(i.DockerImageManifests, imagev1.ImageManifest{
			Digest: d.Digest.String(), MediaType: d.MediaType, ManifestSize: d.Size,
			Architecture: cmp.Or(p.Architecture, unknown), OS: cmp.Or(p.OS, unknown), Variant: p.Variant,
		})
	}
}

// configMax is the size of the largest configuration that is sent to the API, in bytes. The API accepts requests of at
// most 3 MiB.
const configMax = 1 << 20

// objectOf returns a typed object in the form that the client sends.
func objectOf(kind string, o any) (*unstructured.Unstructured, error) {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
	if err != nil {
		return nil, fmt.Errorf("write %s: %w", kind, err)
	}
	u := &unstructured.Unstructured{Object: fields}
	u.SetAPIVersion(imagev1.GroupVersion.String())
	u.SetKind(kind)
	return u, nil
}
