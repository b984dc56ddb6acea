package bundle

import (
	"errors"
	"io"
	"io/fs"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/plain"
)

// An Opener opens the content of one repository. kind is "manifests" or "blobs". It must return [fs.ErrNotExist] for
// absent content.
type Opener func(kind string, d digest.Digest) (io.ReadCloser, error)

// Catalog returns the files of the operator catalog in an image, or nil if the image is not a file-based catalog.
func (open Opener) Catalog(image digest.Digest) (olm.Walk, error) {
	m, err := open.Image(image)
	if err != nil || m.Config == nil || !manifest.IsImageConfig(m.Config.MediaType) || m.Config.Size > manifestBytesMax {
		return nil, err
	}
	text, err := open.read("blobs", m.Config.Digest)
	var config ocispec.Image
	if err != nil || manifest.Decode(text, &config) != nil || config.Config.Labels[olm.ConfigsLabel] == "" {
		return nil, err
	}
	blob := func(d ocispec.Descriptor) (io.ReadCloser, error) { return open("blobs", d.Digest) }
	return func(each func(string, io.Reader) error) error {
		return layer.Files(m.Layers, blob, config.Config.Labels[olm.ConfigsLabel], each)
	}, nil
}

// Packages returns the packages of a catalog, or nil for another image. withRelated is as for [olm.Packages].
func (open Opener) Packages(image digest.Digest, withRelated ...string) (olm.Catalog, error) {
	walk, err := open.Catalog(image)
	if walk == nil {
		return nil, err
	}
	return olm.Packages(walk, withRelated...)
}

// Image returns the manifest of an image. From an index, it takes the first platform that is present.
func (open Opener) Image(d digest.Digest) (manifest.Manifest, error) {
	text, err := open.read("manifests", d)
	if err != nil {
		return manifest.Manifest{}, err
	}
	m, err := manifest.Read(text)
	if err != nil {
		return m, err
	}
	for _, child := range m.Manifests {
		if graph.IsAttestation(child) {
			continue
		}
		if text, err = open.read("manifests", child.Digest); err == nil {
			return manifest.Read(text)
		} else if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return m, err
}

func (open Opener) read(kind string, d digest.Digest) ([]byte, error) {
	content, err := open(kind, d)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return plain.ReadAll(content, d.String(), manifestBytesMax)
}
