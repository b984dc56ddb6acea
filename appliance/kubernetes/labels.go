package kubernetes

import (
	"context"
	"errors"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

const (
	// namesPage is the number of repositories or tags that are read at a time.
	namesPage = 1000
	// configMax limits the size of an image configuration, in bytes. Those of catalogs and releases are much smaller.
	configMax = 1 << 20
	// nestedMax is how deep an index within an index is read.
	nestedMax = 4
)

// repositories returns the names of all repositories, sorted.
func (i *Integration) repositories() (all []meta.RepoName, err error) {
	for last, more := "", true; more; {
		var page []meta.RepoName
		if page, more, err = i.Meta.Repositories(last, namesPage); err != nil {
			return nil, err
		}
		for _, repo := range page {
			all, last = append(all, repo), string(repo)
		}
	}
	return all, nil
}

// A storedImage is the manifest of one platform.
type storedImage struct {
	manifest.Manifest
	digest digest.Digest
}

// firstImage returns the image d, or the first image of the index d that is here. Without one, its Config is nil.
func (i *Integration) firstImage(repo meta.RepoName, d digest.Digest, depth int) (storedImage, error) {
	m, err := i.Meta.Manifest(repo, d)
	if meta.Absent(err) || depth < 0 {
		return storedImage{}, nil
	}
	if err != nil {
		return storedImage{}, err
	}
	image := storedImage{manifest.Stored(m.Payload), d}
	for _, child := range image.Manifests {
		if i.has(repo, child.Digest) {
			return i.firstImage(repo, child.Digest, depth-1)
		}
	}
	return image, nil
}

// labels returns the labels of an image. An image has none if its configuration is absent, too large or invalid.
func (i *Integration) labels(
	ctx context.Context, repo meta.RepoName, image manifest.Manifest,
) (labels map[string]string, err error) {
	config, _, err := i.imageConfig(ctx, repo, image)
	return config.Labels, err
}

// imageConfig returns the configuration of an image. found is false if it is absent, too large or invalid.
func (i *Integration) imageConfig(
	ctx context.Context, repo meta.RepoName, image manifest.Manifest,
) (config ocispec.ImageConfig, found bool, err error) {
	content, err := i.Storage.ReadBlob(ctx, repo, image.Config.Digest, configMax)
	if err != nil && !errors.Is(err, meta.ErrNotFound) && !errors.Is(err, plain.ErrLimit) {
		return config, false, err
	}

	var decoded ocispec.Image
	if found = manifest.Decode(content, &decoded) == nil; found {
		config = decoded.Config
	}
	return config, found, nil
}
