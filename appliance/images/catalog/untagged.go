package catalog

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// ShortDigestMin is the smallest number of characters of a digest that names an image.
const ShortDigestMin = 6

// expand returns the digest of a repository that begins with short, as lists show it.
func (c *Catalog) expand(ctx context.Context, repo meta.RepoName, short string) (d digest.Digest, err error) {
	hash := strings.TrimPrefix(short, digest.SHA256.String()+":")
	if len(hash) < ShortDigestMin || strings.Trim(hash, "0123456789abcdef") != "" {
		return "", fmt.Errorf("%w: digest %.100q: expected sha256: and 64 characters, or a prefix of them",
			api.ErrInvalid, short)
	}
	done, err := c.scan(ctx)
	if err != nil {
		return "", err
	}
	defer done()
	all, err := c.Meta.StoredManifests(repo, false)
	if err != nil {
		return "", err
	}
	for _, m := range all {
		if !strings.HasPrefix(m.Digest.Encoded(), hash) {
			continue
		}
		if d != "" {
			return "", fmt.Errorf("%w: more than one digest in %s starts with %s: give more of it", api.ErrInvalid, repo, hash)
		}
		d = m.Digest
	}
	if d == "" {
		err = meta.ErrNotFound
	}
	return d, err
}

// find returns the manifest to which a reference leads, and notes the tag in i.
func (c *Catalog) find(ctx context.Context, i *api.Image, reference string) (meta.Manifest, error) {
	if strings.Contains(reference, ":") {
		d, err := digest.Parse(reference)
		if errors.Is(err, digest.ErrDigestInvalidLength) {
			d, err = c.expand(ctx, i.Repository, reference)
		}
		if err != nil {
			return meta.Manifest{}, err
		}
		return c.Meta.Manifest(i.Repository, d)
	}
	i.Tag = latest
	if reference != "" {
		tag, err := meta.ParseTag(reference)
		if err != nil {
			return meta.Manifest{}, err
		}
		i.Tag = tag
	}
	return c.Meta.TagManifest(i.Repository, i.Tag)
}
