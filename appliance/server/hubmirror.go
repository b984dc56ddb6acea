package server

import (
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
)

// hubMirror is the path of the mirror that skerry node-config gives to docker's classic image store.
const hubMirror = "/" + naming.Hub

// WithHubMirror serves a read of /docker.io/v2/PATH as /v2/PATH?ns=docker.io. The classic image store sends no
// parameter ns, so only that path tells an image of Docker Hub from an image of this registry (ADR 291).
func WithHubMirror(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
		if isRead && strings.HasPrefix(r.URL.Path, hubMirror+"/v2/") {
			r = r.Clone(r.Context())
			query := r.URL.Query()
			query.Set("ns", naming.Hub)

			r.URL.Path, r.URL.RawPath = r.URL.Path[len(hubMirror):], strings.TrimPrefix(r.URL.RawPath, hubMirror)
			r.URL.RawQuery = query.Encode()
			r.RequestURI = r.URL.RequestURI()
		}
		next.ServeHTTP(w, r)
	})
}
