package importer

import (
	"context"
	"fmt"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// Tags returns the tags of a repository in another registry, for example quay.io/team/app.
func (im *Importer) Tags(ctx context.Context, repository string) (names []string, err error) {
	repository, _, err = im.Upstreams.Search(ctx, repository)
	if err == nil {
		repository, err = remote.Parse(repository)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	err = im.Upstreams.AskNames(ctx, meta.Origin{Name: repository}, func(r remote.Repository) (err error) {
		names, err = im.Client.Tags(ctx, r)
		return err
	})
	return names, err
}

// Digest returns the digest that an image has in another registry now. It does not read the manifest, because some
// registries limit how many manifests a client may read.
func (im *Importer) Digest(ctx context.Context, image string) (digest.Digest, error) {
	_, d, err := im.resolve(ctx, image)
	return d, err
}

// Find returns the manifest of an image in another registry, and stores nothing.
func (im *Importer) Find(ctx context.Context, image string) (meta.Manifest, error) {
	at, d, err := im.resolve(ctx, image)
	if err != nil {
		return meta.Manifest{}, err
	}
	return im.transferFrom(at).read(ctx, d)
}

// resolve returns the repository and the digest of an image.
func (im *Importer) resolve(ctx context.Context, image string) (at meta.Origin, d digest.Digest, err error) {
	if image, _, err = im.Upstreams.Search(ctx, image); err != nil {
		return at, "", err
	}
	repository, tag, d, err := remote.ParseReference(image)
	if err != nil {
		return at, "", fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	at.Name = repository
	if d == "" {
		d, err = im.Upstreams.Resolve(ctx, at, tag)
	}
	return at, d, err
}
