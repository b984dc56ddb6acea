package kubernetes

import (
	"context"
	"errors"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// A Reader reads from the Kubernetes cluster while a client waits. Each call ends after the time within, as described
// at [kube.Cluster.Within]. Without a cluster, only Unavailable and MayHaveStream may be called.
type Reader struct {
	kube    *kube.Cluster
	streams imagestream.Streams
}

// Reader returns the Reader for the cluster of this node.
func (i *Integration) Reader() *Reader { return &Reader{i.kube, i.streams} }

// Unavailable reports whether there is no cluster, or whether it was unavailable or too slow at the last check.
func (r *Reader) Unavailable() bool { return r.kube == nil || r.kube.Unavailable() || r.kube.TooSlow() }

// Slow calls [kube.Cluster.Slow].
func (r *Reader) Slow() bool { return r.kube.Slow() }

// MayHaveStream returns false if it is known that repo cannot have an image stream in a cluster.
func (r *Reader) MayHaveStream(repo meta.RepoName) bool {
	return r.kube != nil && !r.kube.Lacks(kube.StreamsGroup) && imagestream.CanBe(repo)
}

// Find calls [imagestream.Streams.Find]. A failure starts a check of the cluster.
func (r *Reader) Find(
	ctx context.Context, within time.Duration, repo meta.RepoName, tag meta.Tag, d digest.Digest,
) (imagestream.Found, error) {
	found, err := r.streams.Find(ctx, within, repo, tag, d)
	if err != nil && !errors.Is(err, meta.ErrNotFound) {
		r.kube.ReportFailure(err)
	}
	return found, err
}

// Names calls [imagestream.Streams.Names].
func (r *Reader) Names(
	ctx context.Context, within time.Duration, repo meta.RepoName, tag meta.Tag,
) (digest.Digest, error) {
	asked, cancel := r.kube.Within(ctx, within)
	defer cancel()
	return r.streams.Names(asked, repo, tag)
}

// Upstreams calls [imagestream.Streams.Upstreams].
func (r *Reader) Upstreams(
	ctx context.Context, within time.Duration, repo meta.RepoName, part digest.Digest,
) ([]imagestream.Source, error) {
	asked, cancel := r.kube.Within(ctx, within)
	defer cancel()
	return r.streams.Upstreams(asked, repo, part)
}

// Secrets calls [imagestream.Streams.Secrets]. A failure starts a check of the cluster, unless ctx has ended.
func (r *Reader) Secrets(ctx context.Context, within time.Duration, repo meta.RepoName) ([]map[string][]byte, error) {
	asked, cancel := r.kube.Within(ctx, within)
	defer cancel()
	secrets, err := r.streams.Secrets(asked, repo)
	if err != nil && ctx.Err() == nil {
		r.kube.ReportFailure(err)
	}
	return secrets, err
}

// MirrorSets calls [imagestream.MirrorSets].
func (r *Reader) MirrorSets(ctx context.Context, within time.Duration) ([][]byte, error) {
	asked, cancel := r.kube.Within(ctx, within)
	defer cancel()
	return imagestream.MirrorSets(asked, r.kube)
}
