package server

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
)

// backupPath is the only operation with the method GET that another site must not start. The archive has private keys,
// and no garbage is removed while it is written.
const backupPath = api.Prefix + "/backup"

// Guarded serves h, except for requests that [auth.Authority.CheckSender] refuses. The web console makes this check
// itself, because it answers with a page. Guarded includes [Server.Audited], and sends warnings.
func (s *Server) Guarded(h http.Handler) http.Handler {
	h = s.Audited(withWarnings(h))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := r.URL.Path
		err := s.Access.Authority.CheckSender(r)
		if err == nil && path == backupPath {
			err = s.Access.Authority.CheckSite(r)
		}
		if err != nil && !strings.HasPrefix(path, "/console/") {
			forbid(w, path, err)
			return
		}
		// Users choose the media types of their manifests, and the console has the same origin. Only browsers need the
		// header, so that pulls do not pay for it.
		if strings.HasPrefix(r.UserAgent(), "Mozilla/") && strings.HasPrefix(path, "/v2/") {
			w.Header().Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'; sandbox")
		}
		h.ServeHTTP(w, r)
	})
}

// forbid answers with the status 403, in the format that the clients of a path understand.
func forbid(w http.ResponseWriter, path string, err error) {
	var body any
	switch why := err.Error(); {
	case auth.IsTokenPath(path), path == "/oauth/token":
		body = map[string]any{
			"error": "access_denied", "error_description": why,
			"errors": []map[string]string{{"code": "DENIED", "message": why}},
		}
	case path == "/v2", strings.HasPrefix(path, "/v2/"):
		Deny(w, http.StatusForbidden, "DENIED", why)
		return
	default: // the control API has the errors of Kubernetes
		// While kubectl discovers the resources, it shows warnings, but not the message of an error.
		w.Header().Set("Warning", "299 - "+strconv.Quote(why))
		body = api.Failure{
			Kind: "Status", APIVersion: "v1", Status: "Failure", Reason: "Forbidden", Code: http.StatusForbidden, Message: why,
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusForbidden)
	_ = json.NewEncoder(w).Encode(body) // the client may be gone
}
