package edit_test

import (
	"net/http"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
)

func TestACopyOutlastsAnElection(t *testing.T) {
	e, r := overtaken(t)
	next, electing := e.Registry, true
	e.Registry = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && electing {
			electing = false
			w.Header().Set(remote.HeaderRetry, "true")
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		next.ServeHTTP(w, r)
	})
	if _, err := e.CopyImage(r, api.CopyRequest{Source: "app:1", Target: "app:2"}); err != nil {
		t.Error(err)
	}
}
