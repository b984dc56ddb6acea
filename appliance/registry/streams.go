package registry

import (
	"context"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// Streams connects pushes with the image streams of a Kubernetes cluster. It must be safe for concurrent use.
type Streams interface {
	// Synced reports whether a repository has an image stream. Only then are the other methods called.
	Synced(repo meta.RepoName) bool
	// Admit is called before a push is committed. It may return a [*meta.QuotaError] or a [*DeniedError].
	Admit(ctx context.Context, p TagPush) error
	// Await waits some seconds at most, and reports whether the stream has a committed push.
	Await(ctx context.Context, p TagPush) (delivered bool)
}

// A TagPush is a push that sets tags.
type TagPush struct {
	Repo   meta.RepoName
	Tags   []meta.Tag
	Digest digest.Digest
	Actor  string
}

// pushToStream is [repository.push] for a client that may use the image stream as soon as it has the response. stored
// is called before the wait for the stream.
func (h *frontHandler) pushToStream(
	w http.ResponseWriter, r *http.Request, to repository, p manifestPush, stored func(),
) (Manifest, error) {
	ctx := r.Context()
	if h.streams == nil || len(p.tags) == 0 || to.exemptFromQuotas() || !h.streams.Synced(to.name) {
		return to.push(ctx, p)
	}
	tags := TagPush{Repo: to.name, Tags: p.tags, Digest: p.digest, Actor: to.actor}
	if err := h.catchUp(ctx); err != nil {
		return Manifest{}, err
	}
	if err := h.streams.Admit(ctx, tags); err != nil {
		return Manifest{}, err
	}
	m, err := to.push(ctx, p)
	stored()
	if err == nil && !h.streams.Await(ctx, tags) {
		w.Header().Add("Warning", `299 - "the image stream does not have this push yet; see skerry kube status"`)
	}
	return m, err
}
