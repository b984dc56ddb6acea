package components

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// errUpstream marks an image that a cache has only in part. Its upstream also has its components.
var errUpstream = errors.New("only an upstream has the blob")

// List returns the components of a manifest. An ordinary image has none.
func (f *Finder) List(ctx context.Context, repo meta.RepoName, d digest.Digest) ([]string, error) {
	images, err := f.list(ctx, repo, d)
	if errors.Is(err, errUpstream) {
		return nil, nil
	}
	return images, err
}

// list is like [Finder.List], but returns errUpstream for an image that a cache has only in part.
func (f *Finder) list(ctx context.Context, repo meta.RepoName, d digest.Digest) ([]string, error) {
	if _, is := f.ordinary.Get(d); is {
		return nil, nil
	}
	m, err := f.meta.Manifest(repo, d)
	if meta.Absent(err) { // deleted meanwhile, or the child of a sparse index
		return nil, nil
	}
	if images, known := f.lists.Get(d); known || err != nil {
		return images, err
	}
	images, err := f.read(manifest.Stored(m.Payload), func(blob ocispec.Descriptor) (io.ReadCloser, error) {
		if b, err := f.meta.Blob(repo, blob.Digest); err != nil || b.Remote {
			return nil, cmp.Or(err, errUpstream)
		}
		return f.open(ctx, blob.Digest)
	})
	switch {
	case err != nil:
		return nil, err
	case len(images) == 0:
		f.ordinary.Add(d, struct{}{})
	default:
		f.lists.Add(d, images)
	}
	return images, nil
}

// blobOpener opens the blobs of one image.
type blobOpener = func(ocispec.Descriptor) (io.ReadCloser, error)

// read returns the components that the layers of an image list.
func (f *Finder) read(m manifest.Manifest, open blobOpener) ([]string, error) {
	labels, err := readLabels(m, open)
	switch {
	case err != nil:
		return nil, err
	case labels[payload.Label] != "":
		return readRelease(m, open)
	case labels[olm.ConfigsLabel] != "":
		packages, err := olm.List(func(each func(string, io.Reader) error) error {
			return layer.Files(m.Layers, open, labels[olm.ConfigsLabel], each)
		})
		return slices.Concat(slices.Collect(maps.Values(packages))...), err
	case labels[olm.DatabaseLabel] != "":
		return readDatabase(m, open, labels[olm.DatabaseLabel], f.TempDir)
	}
	return nil, nil
}

// readLabels returns the labels of an image. An index or an artifact has none.
func readLabels(m manifest.Manifest, open blobOpener) (map[string]string, error) {
	if m.Config == nil || m.ArtifactType != "" || len(m.Layers) == 0 || m.Config.Size > manifest.ConfigBytesMax {
		return nil, nil
	}
	r, err := open(*m.Config)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	text, err := plain.ReadAll(r, "its configuration", manifest.ConfigBytesMax)
	if err != nil {
		return nil, err
	}
	if d := m.Config.Digest; d.Algorithm().FromBytes(text) != d {
		return nil, fmt.Errorf("its blob %s is corrupt", d)
	}
	var image ocispec.Image
	_ = manifest.Decode(text, &image) // the configuration of an artifact may have any form
	return image.Config.Labels, nil
}

// readRelease returns the components of a release, and its disk images for virtual machines.
func readRelease(m manifest.Manifest, open blobOpener) ([]string, error) {
	var images []string
	var disks map[string]string
	err := layer.Files(m.Layers, open, path.Dir(payload.References), func(name string, r io.Reader) (err error) {
		switch name {
		case payload.References:
			images, err = payload.Components(r)
			return cmp.Or(err, layer.ErrLastLayer)
		case release.BootImagesFile:
			disks, err = release.KubeVirtImages(r)
		}
		return err
	})
	if err == nil && len(images) == 0 {
		err = payload.ErrNoRelease
	}
	return slices.AppendSeq(images, maps.Values(disks)), err
}
