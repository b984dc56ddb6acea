// Package ocitest builds images for tests, pushes them, and writes them as OCI layouts.
//
//	image := ocitest.NewImage("app", ocitest.Tar(t, ocitest.Text("a", "b")))
//	image.Push(t, ocitest.Registry{URL: url}, "team/app", "v1")
//
// It imports nothing of Skerry, so it shares no parser with the code under test.
package ocitest

import (
	_ "crypto/sha256" // for go-digest
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

const claimType = "application/vnd.dev.cosign.simplesigning.v1+json"

// A Blob is a configuration or a layer.
type Blob struct {
	ocispec.Descriptor
	Content []byte
}

// NewBlob returns a blob with that content.
func NewBlob[T string | []byte](mediaType string, content T) Blob {
	b := []byte(content)
	return Blob{ocispec.Descriptor{MediaType: mediaType, Digest: digest.FromBytes(b), Size: int64(len(b))}, b}
}

// Config returns an image configuration with that content.
func Config[T string | []byte](content T) Blob { return NewBlob(ocispec.MediaTypeImageConfig, content) }

// An Image is a manifest or an index, with its parts. Equal arguments give equal images.
type Image struct {
	ocispec.Descriptor
	Payload []byte
	Blobs   []Blob  // of a manifest: the configuration, then the layers
	Entries []Image // of an index
}

// New returns an image of these blobs.
func New(config Blob, layers ...Blob) Image { return NewFrom(ocispec.Manifest{}, config, layers...) }

// NewFrom is like New, but takes the subject, the annotations and the types from m.
func NewFrom(m ocispec.Manifest, config Blob, layers ...Blob) Image {
	if m.MediaType == "" {
		m.MediaType = ocispec.MediaTypeImageManifest
	}
	m.SchemaVersion, m.Config, m.Layers = 2, config.Descriptor, []ocispec.Descriptor{}
	for _, layer := range layers {
		m.Layers = append(m.Layers, layer.Descriptor)
	}
	image := encode(m.MediaType, m)
	image.Blobs = append([]Blob{config}, layers...)
	return image
}

// Index returns an index of these images.
func Index(entries ...Image) Image {
	index := ocispec.Index{
		MediaType: ocispec.MediaTypeImageIndex, Manifests: []ocispec.Descriptor{},
		SchemaVersion: 2,
	}
	for _, entry := range entries {
		index.Manifests = append(index.Manifests, entry.Descriptor)
	}
	image := encode(index.MediaType, index)
	image.Entries = slices.Clone(entries)
	return image
}

// BuildCaches returns a BuildKit cache in both forms: as an image, and as an index of blobs.
func BuildCaches(name string) []Image {
	config := NewBlob("application/vnd.buildkit.cacheconfig.v0", fmt.Sprintf(`{"name":%q}`, name))
	layer := NewBlob(ocispec.MediaTypeImageLayer, name)

	index := Index(Image{Descriptor: layer.Descriptor}, Image{Descriptor: config.Descriptor})
	index.Entries, index.Blobs = nil, []Blob{config, layer}
	return []Image{New(config, layer), index}
}

func encode(mediaType string, manifest any) Image {
	payload, _ := json.Marshal(manifest) // never fails for these types
	return Image{Descriptor: NewBlob(mediaType, payload).Descriptor, Payload: payload}
}

// On returns the image as an entry of an index, for Linux on an architecture such as amd64 or arm/v7.
func (i Image) On(arch string) Image {
	arch, variant, _ := strings.Cut(arch, "/")
	i.Platform = &ocispec.Platform{OS: "linux", Architecture: arch, Variant: variant}
	return i
}

// NewImage returns an image whose configuration has a name. Its layers have the type of a tar file.
func NewImage(name string, layers ...[]byte) Image {
	var blobs []Blob
	for _, layer := range layers {
		blobs = append(blobs, NewBlob(ocispec.MediaTypeImageLayer, layer))
	}
	return New(namedConfig(name), blobs...)
}

func namedConfig(name string) Blob { return Config(fmt.Sprintf(`{"author":%q}`, name)) }

// NewIndex returns an index of two such images, for linux/amd64 and linux/arm64.
func NewIndex(name string, layers ...[]byte) Image {
	return Index(NewImage(name+" amd64", layers...).On("amd64"), NewImage(name+" arm64", layers...).On("arm64"))
}

// NewIndexFor returns an index with one image for each architecture. The argument is a list such as "amd64 arm/v7".
func NewIndexFor(name, architectures string, layers ...[]byte) Image {
	var entries []Image
	for arch := range strings.FieldsSeq(architectures) {
		entries = append(entries, NewImage(name+" "+arch, layers...).On(arch))
	}
	return Index(entries...)
}

// NewBuild returns an image with a build date, or an index of two such images. All builds share one layer.
func NewBuild(name string, created time.Time, index bool) Image {
	build := func(arch string) Image {
		config := fmt.Sprintf(`{"author":%q,"architecture":%q,"created":%q}`, name, arch, created.Format(time.RFC3339))
		return New(Config(config), NewBlob(ocispec.MediaTypeImageLayer, "base"))
	}
	if index {
		return Index(build("amd64").On("amd64"), build("arm64").On("arm64"))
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

// Referrer returns an attestation that has the image as its subject.
func (i Image) Referrer(name string) Image {
	envelope := NewBlob("application/vnd.dsse.envelope.v1+json", i.Digest.String())
	return NewFrom(ocispec.Manifest{Subject: &i.Descriptor}, namedConfig(name), envelope)
}

// Signature returns a signature of the image, and the tag under which cosign stores it.
func (i Image) Signature(name string) (signature Image, tag string) {
	claim := NewBlob(claimType, i.Digest.String())
	return New(namedConfig(name), claim), "sha256-" + i.Digest.Encoded() + ".sig"
}

// SignatureBundle returns a signature of the image as a referrer, as cosign 3 stores it.
func (i Image) SignatureBundle(name string) Image {
	const bundleType = "application/vnd.dev.sigstore.bundle.v0.3+json"
	m := ocispec.Manifest{ArtifactType: bundleType, Subject: &i.Descriptor}
	return NewFrom(m, NewBlob(ocispec.MediaTypeEmptyJSON, "{}"), NewBlob(bundleType, name))
}

// Cosign returns a claim and its signature, which is in base64, as cosign stores them.
func Cosign(claim []byte, signature string) Image {
	layer := NewBlob(claimType, claim)
	layer.Annotations = map[string]string{"dev.cosignproject.cosign/signature": signature}
	return New(Config("{}"), layer)
}
