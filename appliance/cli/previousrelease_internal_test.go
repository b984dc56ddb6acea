package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/health"
)

func TestRolesAreFilteredIfTheRegistryIgnoresTheFilter(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("SKERRY_PASSWORD", "password")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `[{"subject":"ann","on":"team"},{"subject":"bob","on":"other"}]`)
	}))
	defer server.Close()

	got, _ := typed(t, "role list --on team --username ann --server "+server.URL)
	if !strings.Contains(got, "ann") || strings.Contains(got, "bob") {
		t.Errorf("the roles on team are:\n%s", got)
	}
}

func TestTheStatusPromisesNoCheckThatARegistryLacks(t *testing.T) {
	for version, promised := range map[string]bool{"1.10.0+g0123": false, "1.11.0+g0123": true} {
		var rows strings.Builder
		statusRows(&rows, api.Status{Version: version, Policy: &api.ImagePolicyStatus{}}, health.Verdict{}, false)
		got := rows.String()
		if !strings.Contains(got, "in force") || strings.Contains(got, "not checked yet") != promised {
			t.Errorf("the status of %s is:\n%s", version, got)
		}
	}
}
