package cli

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/health"
)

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
