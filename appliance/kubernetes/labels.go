package kubernetes

import (
	"context"
	"errors"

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

// eachImage calls f with the image of each wanted tag of a repository. For an index, it takes the first image that is
// here. It leaves out manifests without a configuration.
func (i *Integration) eachImage(
	ctx context.Context, repo meta.RepoName, wanted func(meta.Tag) bool, f func(meta.Tag, manifest.Manifest) error,
) (err error) {
	for last, more := "", true; more && ctx.Err() == nil; {
		var tags []meta.Tag
		if tags, more, err = i.Meta.Tags(repo, last, namesPage); err != nil && !meta.Absent(err) {
			return err
		}
		for _, tag := range tags {
			last = string(tag)
			if !wanted(tag) {
				continue
			}
			if err := i.withImage(repo, tag, f); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

func (i *Integration) withImage(repo meta.RepoName, tag meta.Tag, f func(meta.Tag, manifest.Manifest) error) error {
	m, err := i.Meta.TagManifest(repo, tag)
	if meta.Absent(err) {
		return nil // deleted in the meantime
	}
	if err != nil {
		return err
	}
	if image := i.firstImage(repo, m, nestedMax); image.Config != nil {
		return f(tag, image)
	}
	return nil
}

func (i *Integration) firstImage(repo meta.RepoName, m meta.Manifest, depth int) manifest.Manifest {
	doc := manifest.Stored(m.Payload)
	for _, child := range doc.Manifests {
		if m, err := i.Meta.Manifest(repo, child.Digest); err == nil && depth > 0 {
			return i.firstImage(repo, m, depth-1)
		}
	}
	return doc
}

// labels returns the labels of an image. An image has none if its configuration is absent, too large or invalid.
func (i *Integration) labels(
	ctx context.Context, repo meta.RepoName, image manifest.Manifest,
) (labels map[string]string, err error) {
	content, err := i.Storage.ReadBlob(ctx, repo, image.Config.Digest, configMax)
	if err != nil && !errors.Is(err, meta.ErrNotFound) && !errors.Is(err, plain.ErrLimit) {
		return nil, err
	}
	var config ocispec.Image
	if manifest.Decode(content, &config) == nil {
		labels = config.Config.Labels
	}
	return labels, nil
}
