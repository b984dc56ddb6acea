package registry

import (
	"context"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// internalRequestKey is the key of a context value that marks requests of the registry itself.
type internalRequestKey struct{}

// Own returns a handler for requests that the registry sends to itself. They do not count as pulls. A DELETE
// takes no parts along, because the sender has a plan for those.
func Own(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), internalRequestKey{}, true)))
	})
}

func isOwn(r *http.Request) bool { return r.Context().Value(internalRequestKey{}) != nil }

// pullsManifest reports whether a request for a manifest must be recorded if pulls are. Unlike in countUse, no header
// of the client prevents that.
func pullsManifest(r *http.Request, t target) bool {
	return t.kind == kindManifest && r.Method == http.MethodGet && !isOwn(r)
}

// countUse records a successful request for a manifest or a file. A HEAD is use, because containerd and docker send
// nothing else if they have the image (ADR 211). Only a GET causes an event.
func (h *frontHandler) countUse(r *http.Request, actor string, repo meta.RepoName, tag meta.Tag, d digest.Digest) {
	switch {
	case onlyChecks(r), r.Header[remote.HeadPoll] != nil:
	case r.Method == http.MethodGet:
		h.meta.Pulled(repo, tag, d)
		if h.notePull != nil {
			h.notePull(r, actor, repo, tag, d)
		}
	default:
		h.meta.Checked(repo, tag, d)
	}
}

// onlyChecks reports whether a request only asks what the registry has. Programs that load or compare images send
// only-if-cached.
func onlyChecks(r *http.Request) bool {
	return isOwn(r) || slices.Contains(r.Header["Cache-Control"], "only-if-cached")
}
