package sitestest

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/meta"
)

// An Image is a manifest with its parts. Equal arguments give equal images.
type Image struct {
	ocispec.Descriptor
	Payload []byte
	Blobs   [][]byte // the configuration first
	Entries []Image
}

// NewImage returns an image whose configuration has a name.
func NewImage(name string, layers ...[]byte) Image {
	return newImage(name, ocispec.MediaTypeImageLayer, nil, layers...)
}

// NewIndex returns an index of two such images, for linux/amd64 and linux/arm64.
func NewIndex(name string, layers ...[]byte) Image {
	return newIndex(func(arch string) Image { return NewImage(name+" "+arch, layers...) })
}

// NewBuild returns an image with a build date, or an index of two such images. All builds share one layer.
func NewBuild(name string, created time.Time, index bool) Image {
	build := func(arch string) Image {
		config := fmt.Appendf(nil, `{"author":%q,"architecture":%q,"created":%q}`, name, arch, created.Format(time.RFC3339))
		return withConfig(config, ocispec.MediaTypeImageLayer, nil, []byte("base"))
	}
	if index {
		return newIndex(build)
	}
	return build("amd64")
}

// Platforms returns the entries of an index, or else the image itself.
func (i Image) Platforms() []Image {
	if i.Entries != nil {
		return i.Entries
	}
	return []Image{i}
}

func newIndex(build func(arch string) Image) Image {
	index := ocispec.Index{MediaType: ocispec.MediaTypeImageIndex}
	index.SchemaVersion = 2
	var i Image
	for _, arch := range []string{"amd64", "arm64"} {
		entry := build(arch)
		entry.Platform = &ocispec.Platform{OS: "linux", Architecture: arch}
		i.Entries = append(i.Entries, entry)
		index.Manifests = append(index.Manifests, entry.Descriptor)
	}
	return i.with(index.MediaType, index)
}

// Referrer returns an attestation that has the image as its subject.
func (i Image) Referrer(name string) Image {
	return newImage(name, "application/vnd.dsse.envelope.v1+json", &i.Descriptor, []byte(i.Digest))
}

// Signature returns a signature of the image, and the tag under which cosign stores it.
func (i Image) Signature(name string) (Image, meta.Tag) {
	tag := meta.Tag("sha256-" + i.Digest.Encoded() + ".sig")
	return newImage(name, "application/vnd.dev.cosign.simplesigning.v1+json", nil, []byte(i.Digest)), tag
}

func newImage(name, layerType string, subject *ocispec.Descriptor, layers ...[]byte) Image {
	return withConfig(fmt.Appendf(nil, `{"author":%q}`, name), layerType, subject, layers...)
}

func withConfig(config []byte, layerType string, subject *ocispec.Descriptor, layers ...[]byte) Image {
	m := ocispec.Manifest{
		MediaType: ocispec.MediaTypeImageManifest, Subject: subject, Config: describe(ocispec.MediaTypeImageConfig, config),
	}
	m.SchemaVersion = 2
	for _, layer := range layers {
		m.Layers = append(m.Layers, describe(layerType, layer))
	}
	return Image{Blobs: append([][]byte{config}, layers...)}.with(m.MediaType, m)
}

func (i Image) with(mediaType string, manifest any) Image {
	i.Payload, _ = json.Marshal(manifest) // never fails for these types
	i.Descriptor = describe(mediaType, i.Payload)
	return i
}

func describe(mediaType string, content []byte) ocispec.Descriptor {
	return ocispec.Descriptor{MediaType: mediaType, Digest: digest.FromBytes(content), Size: int64(len(content))}
}
