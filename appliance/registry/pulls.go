package registry

import (
	"context"
	"net/http"
	"slices"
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

// pullsManifest reports whether a request for a manifest must be recorded if pulls are. Unlike in [pulls], no header of
// the client prevents that.
func pullsManifest(r *http.Request, t target) bool {
	return t.kind == kindManifest && r.Method == http.MethodGet && !isOwn(r)
}

// pulls reports whether a request for a manifest is the pull of a client. HEAD only asks for a digest.
func pulls(r *http.Request) bool { return r.Method == http.MethodGet && !onlyChecks(r) }

// onlyChecks reports whether a request only asks what the registry has. Programs that load or compare images send
// only-if-cached.
func onlyChecks(r *http.Request) bool {
	return isOwn(r) || slices.Contains(r.Header["Cache-Control"], "only-if-cached")
}
