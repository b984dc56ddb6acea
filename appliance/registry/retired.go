package registry

import (
	"context"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// Retired knows the images whose tags retention has deleted, and which a later run will delete too (ADR 262). It must
// be safe for concurrent use.
type Retired interface {
	// IsRetired must be cheap, because each HEAD by digest calls it.
	IsRetired(meta.RepoName, digest.Digest) bool
	// Claim takes the image away from retention. It must not wait long, because the request may be a pull (I8).
	Claim(context.Context, meta.RepoName, digest.Digest)
}

// claimRetired treats a HEAD by digest like a push, if the caller may push. Clients skip the push of a manifest that
// the registry has, and retention would then delete an image that was just delivered.
func (h *frontHandler) claimRetired(r *http.Request, caller Caller, repo meta.RepoName, d digest.Digest) {
	if h.retired == nil || r.Header[remote.HeadPoll] != nil || !h.retired.IsRetired(repo, d) {
		return
	}

	// This check comes last, because it may ask the Kubernetes cluster.
	mayPush := h.auth == nil || auth.IsLocal(r) ||
		caller.Rights != nil && caller.Rights.Holds(r.Context(), auth.Push, string(repo))
	if mayPush {
		h.retired.Claim(r.Context(), repo, d)
	}
}
