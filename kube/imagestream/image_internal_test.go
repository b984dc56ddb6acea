package imagestream

import (
	"context"
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	imagev1 "github.com/openshift/api/image/v1"

	"skerry.dev/skerry/meta"
)

// What the Image has is a matter of openshift/image-registry, pkg/dockerregistry/server/manifestservice.go.
func TestImagesAreFilledAsOpenShiftsRegistryFillsThem(t *testing.T) {
	const config = `{"architecture": "arm64"}`
	s := &Syncer{
		Host: func() string { return "registry.test:5000" },
		Blob: func(_ context.Context, _ meta.RepoName, d digest.Digest, _ int) ([]byte, error) {
			if d != digest.FromString(config) {
				t.Errorf("asked for blob %s", d)
			}
			return []byte(config), nil
		},
	}
	imageOf := func(mediaType string, manifest any) (imagev1.Image, string) {
		t.Helper()
		payload, err := json.Marshal(manifest)
		if err != nil {
			t.Fatal(err)
		}
		m := meta.Manifest{Payload: payload}
		m.Digest, m.MediaType = digest.FromBytes(payload), mediaType
		i, _, err := s.image(t.Context(), "team/app", m)
		if err != nil {
			t.Fatal(err)
		}
		if i.Name != m.Digest.String() || i.DockerImageReference != "registry.test:5000/team/app@"+i.Name ||
			i.DockerImageManifest != string(payload) || i.DockerImageManifestMediaType != mediaType {
			t.Errorf("%s: %+v", mediaType, i)
		}
		return i, i.Annotations["image.openshift.io/dockerLayersOrder"]
	}
	layer := func(text, mediaType string) ocispec.Descriptor {
		return ocispec.Descriptor{MediaType: mediaType, Digest: digest.FromString(text), Size: int64(len(text))}
	}

	base, top := layer("base", ocispec.MediaTypeImageLayerGzip), layer("on top", ocispec.MediaTypeImageLayerZstd)
	image, order := imageOf(ocispec.MediaTypeImageManifest, ocispec.Manifest{
		Config: layer(config, ocispec.MediaTypeImageConfig), Layers: []ocispec.Descriptor{base, top},
	})
	if order != "ascending" || image.DockerImageConfig != config || len(image.DockerImageLayers) != 2 {
		t.Fatalf("an image: %+v", image)
	}
	for n, want := range []ocispec.Descriptor{base, top} {
		got := image.DockerImageLayers[n]
		if got.Name != want.Digest.String() || got.LayerSize != want.Size || got.MediaType != want.MediaType {
			t.Errorf("layer %d: %+v, want %+v", n, got, want)
		}
	}
	want := map[string]string{
		"openshift.io/image.managed": "true", "image.openshift.io/manifestBlobStored": "true",
		"image.openshift.io/dockerLayersOrder": "ascending",
	}
	if !maps.Equal(image.Annotations, want) {
		t.Errorf("annotations %v", image.Annotations)
	}

	base.Platform = &ocispec.Platform{Architecture: "arm64", OS: "linux"}
	list, order := imageOf(ocispec.MediaTypeImageIndex, ocispec.Index{Manifests: []ocispec.Descriptor{base}})
	if order != "" || list.DockerImageConfig != "" || len(list.DockerImageLayers) != 0 {
		t.Errorf("a list of images: %+v", list)
	}
	large := layer(strings.Repeat("x", configMax+1), "application/x") // the API takes no such request
	if i, _ := imageOf(ocispec.MediaTypeImageManifest, ocispec.Manifest{Config: large}); i.DockerImageConfig != "" {
		t.Error("a large configuration goes along")
	}
}
