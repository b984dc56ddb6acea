package api_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestAnOlderRegistryIsNamedWithBothVersions(t *testing.T) {
	const advice = " this operation; use the skerry program of its version"
	for _, c := range []struct {
		server, message    string
		code               int
		named, unsupported bool
	}{
		{"1.3.0", `bad request: json: unknown field "adopt"`, 400, true, true},
		{"1.3.0", "the registry does not support" + advice, 404, true, true},
		{"1.0.0", "the registry does not know" + advice, 404, true, true},
		{"1.4.0", "--prune and --reset need --set NAME", 400, true, false},
		{"1.5.0", "spec.titel: unknown field", 400, false, false},
		{"1.4.0", "there is no token ci", 404, false, false},
	} {
		for path, version := range map[string]map[string]string{
			"/version":             {"gitVersion": "v1.33.0+skerry-" + c.server + ".g0123"},
			api.Prefix + "/status": {"version": c.server + "+g0123"},
		} {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == path {
					_ = json.NewEncoder(w).Encode(version)
					return
				}
				w.WriteHeader(c.code)
				_ = json.NewEncoder(w).Encode(api.Failure{Code: c.code, Message: c.message})
			}))
			client := api.Client{HTTP: server.Client(), Base: server.URL, Version: "1.5.0+gabcd"}
			_, err := client.Sync(t.Context(), api.SyncRequest{})
			server.Close()
			f, ok := errors.AsType[*api.Failure](err)
			if !ok {
				t.Fatal(err)
			}
			named := strings.Contains(f.Message, c.server) && strings.Contains(f.Message, "1.5.0")
			if named != c.named || f.Unsupported() != c.unsupported || f.Code != c.code {
				t.Errorf("%+v by %s: %v", c, path, err)
			}
		}
	}
}
