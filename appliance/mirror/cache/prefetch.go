package cache

import (
	"cmp"
	"context"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/times"
	"skerry.dev/skerry/meta"
)

// A client that reads only the configuration inspects an image. A client that reads a layer wants the image, but may
// have its other layers already. The next machine needs them all, perhaps in an outage, so they are prefetched (I20).

// prefetchMin is the size from which on any blob is taken for a layer.
const prefetchMin = 64 << 10

// A readBlob is a blob that a client has requested.
type readBlob struct {
	meta.Blob
	repo meta.RepoName
}

// noteRead passes a blob to [Cache.prefetchLoop]. If its queue is full, the other blobs come when clients read them.
func (c *Cache) noteRead(repo meta.RepoName, b meta.Blob) {
	select {
	case c.prefetched <- readBlob{b, repo}:
	default:
	}
}

// prefetchLoop starts the prefetch for the blobs that clients read, until ctx ends.
func (c *Cache) prefetchLoop(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case read := <-c.prefetched:
			if err := c.prefetchBeside(ctx, read); err != nil {
				c.Log.WarnContext(ctx, "image not prefetched", "repo", read.repo, "err", err)
			}
		}
	}
}

// prefetchBeside prefetches the image of a layer. It does nothing for other blobs.
func (c *Cache) prefetchBeside(ctx context.Context, read readBlob) error {
	find := c.restOfLatestImage
	if read.Size >= prefetchMin {
		find = c.restOfAllImages
	}
	rest, err := find(read)
	if err != nil {
		return err
	}

	for _, d := range rest {
		if d == read.Digest {
			c.pending.add(repoBlob{read.repo, d}) // the client's own download may fail
		} else {
			c.prefetch(ctx, repoBlob{read.repo, d})
		}
	}

	if len(rest) > 0 {
		c.queueAttestations(ctx, read.repo, rest[0])
	}
	return nil
}

// restOfAllImages returns the absent blobs of the images that have a large blob.
func (c *Cache) restOfAllImages(read readBlob) ([]digest.Digest, error) {
	others, err := c.Meta.RemoteBeside(read.repo, read.Digest)
	rest := []digest.Digest{read.Digest}
	for _, b := range others {
		rest = append(rest, b.Digest)
	}
	return rest, err
}

// restOfLatestImage returns the absent blobs of the container image that has a small layer. Unrelated images share such
// layers, so only the one counts that was requested last.
func (c *Cache) restOfLatestImage(read readBlob) ([]digest.Digest, error) {
	images, err := c.imagesWithLayer(read.repo, read.Digest)
	if err != nil {
		return nil, err
	}
	if len(images) == 0 {
		return nil, c.reviewImagesOf(read)
	}

	pulls := &c.Evictor.pulls
	latest := slices.MaxFunc(images, func(a, b meta.Manifest) int {
		requestedA, requestedB := times.Later(a.Pushed, pulls.last(a.Digest)), times.Later(b.Pushed, pulls.last(b.Digest))
		return cmp.Or(requestedA.Compare(requestedB), a.Pushed.Compare(b.Pushed))
	})
	return c.absentLayers(read.repo, latest.Digest), nil
}

// imagesWithLayer returns the container images that have a layer. Artifacts do not count, because the reader of
// one small file does not want the others.
func (c *Cache) imagesWithLayer(repo meta.RepoName, layer digest.Digest) (images []meta.Manifest, err error) {
	all, err := c.Meta.Containing(repo, layer)
	if err != nil {
		return nil, err
	}

	for _, d := range all {
		stored, err := c.Meta.Manifest(repo, d)
		if err != nil {
			return nil, err
		}
		if m := manifest.Stored(stored.Payload); m.HasPlatform() && m.Config.Digest != layer {
			images = append(images, stored)
		}
	}
	return images, nil
}
