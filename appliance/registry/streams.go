package registry

import (
	"context"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// Streams connects repositories with the image streams of a Kubernetes cluster. It must be safe for concurrent use.
type Streams interface {
	// Current returns false if a tag has not followed its stream, after a wait of some seconds at most. Every pull by tag
	// calls it, so it must be fast for other tags.
	Current(ctx context.Context, repo meta.RepoName, tag meta.Tag) bool
	// Synced reports whether a repository has an image stream. Only then are the following methods called.
	Synced(repo meta.RepoName) bool
	// Empty reports whether the stream exists and has no image. known is false if the cluster has not responded.
	Empty(ctx context.Context, repo meta.RepoName) (empty, known bool)
	// Admit is called before a push is committed. It may return a [*meta.QuotaError] or a [*DeniedError].
	Admit(ctx context.Context, p TagPush) error
	// AdmitDelete is called before the deletion of a tag or of a manifest, so tag or d is empty. It may return a
	// [*DeniedError].
	AdmitDelete(ctx context.Context, repo meta.RepoName, tag meta.Tag, d digest.Digest) error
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
// is called before the wait for a scan or for the stream, and may be called again.
func (h *frontHandler) pushToStream(
	w http.ResponseWriter, r *http.Request, to repository, p manifestPush, stored func(),
) (Manifest, error) {
	ctx := r.Context()
	p.stored = stored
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
	if err == nil && !h.streams.Await(ctx, tags) {
		w.Header().Add("Warning",
			`299 - "the image stream does not have this push yet; an administrator can run skerry kube status"`)
	}
	return m, err
}

// awaitStream lets a tag follow its image stream, or else adds a warning to the response. A response that is stale
// already does not wait, because no tag can move without a leader.
func (h *frontHandler) awaitStream(w http.ResponseWriter, r *http.Request, t target) {
	if h.streams != nil && w.Header()["Warning"] == nil && !h.streams.Current(r.Context(), t.repo, t.tag) {
		w.Header().Set("Warning", `110 skerry "Response is Stale: the image stream names another image"`)
	}
}

// isStreamTag reports whether t is a tag that may exist in an image stream before it exists here.
func (h *frontHandler) isStreamTag(t target) bool {
	return t.tag != "" && h.streams != nil && h.streams.Synced(t.repo)
}

// findOvertaken reads a tag again after its import from the stream has found nothing. A concurrent push causes that
// result too: it conflicts with the import, or gives the stream an image that this node does not know yet.
func (h *frontHandler) findOvertaken(
	w http.ResponseWriter, r *http.Request, t target, stat bool,
) (meta.Manifest, int64, error) {
	if w.Header()["Warning"] == nil { // a stale response does not wait for a leader again
		if err := h.confirm(w, r); err != nil {
			return meta.Manifest{}, 0, err
		}
	}
	return h.findManifest(t, stat)
}

// hasEmptyStream reports whether an unknown repository has an image stream, in the cluster or in this registry.
func (h *frontHandler) hasEmptyStream(w http.ResponseWriter, r *http.Request, repo meta.RepoName) bool {
	if h.streams == nil || !h.streams.Synced(repo) {
		_, err := h.meta.Resource(meta.StreamKind, "", string(repo))
		return err == nil
	}
	empty, known := h.streams.Empty(r.Context(), repo)
	if !known {
		warnStale(w)
	}
	return empty
}
