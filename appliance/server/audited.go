package server

import (
	"encoding/json"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/fileset"
)

// Audited serves h, but refuses changes with 503 while the audit log has no room for their records.
func (s *Server) Audited(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := s.Access.Audit.Full()
		if err == nil || !needsRecord(r) {
			h.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Retry-After", "10")
		if !strings.HasPrefix(r.URL.Path, "/api") {
			Deny(w, http.StatusServiceUnavailable, "UNAVAILABLE", err.Error())
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusServiceUnavailable)
		_ = json.NewEncoder(w).Encode(api.Failure{ // the client may be gone
			Kind: "Status", APIVersion: "v1", Status: "Failure", Reason: "ServiceUnavailable",
			Code: http.StatusServiceUnavailable, Message: err.Error(),
		})
	})
}

// needsRecord reports whether a request may change something. Logins do not count, nor do the operations with which an
// administrator finds and corrects the cause.
func needsRecord(r *http.Request) bool {
	path := r.URL.Path
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return false
	}
	if path == auth.TokenPath || path == api.Prefix+"/reload" || path == api.Prefix+"/diagnose" {
		return false
	}
	return strings.HasPrefix(path, "/v2/") || strings.HasPrefix(path, "/api") || strings.HasPrefix(path, fileset.Root)
}
