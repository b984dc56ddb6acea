package cache

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// originsOf returns the origins for the sources of an image stream, with the pull secrets of that stream.
func originsOf(repo meta.RepoName, sources []imagestream.Source) (all []meta.Origin) {
	for _, s := range sources {
		if name, err := remote.Parse(s.Repository); err == nil {
			all = append(all, meta.Origin{Name: name, Insecure: s.Insecure, Via: repo})
		}
	}
	return all
}

// presentOrigins returns where a blob or a platform of repo must be fetched, the best first. The image stream decides,
// because its source and its settings may have changed since the import. The stored origin, which may be zero, counts
// if the stream names no registry or cannot be read.
func (c *Cache) presentOrigins(
	ctx context.Context, repo meta.RepoName, part digest.Digest, stored meta.Origin,
) (all []meta.Origin) {
	if _, isCache := c.cached(repo); !isCache && !c.kubeUnavailable() {
		sources, err := c.Kubernetes.Upstreams(ctx, askStreamMax, repo, part)
		if err != nil {
			c.streamUnread(ctx, repo, err)
		}
		all = originsOf(repo, sources)
	}
	return c.withStored(all, part, stored)
}

// withStored adds the stored origin of a part to the origins that its stream names, if it still counts.
func (c *Cache) withStored(all []meta.Origin, part digest.Digest, stored meta.Origin) []meta.Origin {
	if stored.Name == "" || slices.Contains(all, stored) {
		return all
	}
	named := slices.ContainsFunc(all, func(at meta.Origin) bool {
		return at.Name == stored.Name && at.Insecure == stored.Insecure
	})
	// A promoted image falls back on the pull secrets of its source, unless that name has passed to another project.
	if len(all) == 0 || named && c.hasPart(stored.Via, part) {
		all = append(all, stored)
	}
	return all
}

// hasPart reports whether a repository has an image with this blob or platform.
func (c *Cache) hasPart(repo meta.RepoName, part digest.Digest) bool {
	images, err := c.Meta.Containing(repo, part)
	return err == nil && len(images) > 0
}

// presentOrigin returns the first of the present origins that has a blob. Any but the stored origin must confirm that,
// because downloads from one origin are shared, and an editor of a stream can name any origin (I7).
func (c *Cache) presentOrigin(ctx context.Context, rb meta.RemoteBlob) (meta.Origin, error) {
	all := c.presentOrigins(ctx, rb.Repo, rb.Digest, rb.Origin)
	if len(all) == 1 && all[0] == rb.Origin {
		return rb.Origin, nil
	}
	return c.firstWith(ctx, all, rb.Blob)
}

// firstWith returns the first origin that confirms that it has a blob.
func (c *Cache) firstWith(ctx context.Context, all []meta.Origin, b meta.Blob) (meta.Origin, error) {
	return c.first(ctx, all, func(r remote.Repository) error {
		_, err := c.Client.Has(ctx, r, b.Digest, b.Size) // the download checks the size
		return err
	})
}

// first returns the first origin for which [Cache.Ask] succeeds. If all fail, it returns the first error. Without
// origins, it returns [meta.ErrNotFound].
func (c *Cache) first(ctx context.Context, all []meta.Origin, f func(remote.Repository) error) (meta.Origin, error) {
	var failed error
	for _, at := range all {
		err := c.Ask(ctx, at, f)
		if !worthTryingNext(err) {
			return at, err
		}
		failed = cmp.Or(failed, err)
	}
	return meta.Origin{}, cmp.Or(failed, meta.ErrNotFound)
}

// kubeUnavailable reports whether the Kubernetes cluster is absent, unreachable or slow. Then clients get the same
// responses as without a cluster.
func (c *Cache) kubeUnavailable() bool {
	silent := time.Since(time.Unix(0, c.kubeSilent.Load())).Abs() < absentFor // the clock may have been set back
	return silent || c.Kubernetes.Unavailable()
}

// streamUnread records that the Kubernetes cluster has not returned an image stream.
func (c *Cache) streamUnread(ctx context.Context, repo meta.RepoName, err error) {
	if ctx.Err() == nil {
		c.kubeSilent.Store(time.Now().UnixNano())
		c.Log.DebugContext(ctx, "image stream not read", "repo", repo, "err", err)
	}
}
