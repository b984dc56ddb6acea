package health

import (
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestAFailedQueryOfTheRolloutsIsAFinding(t *testing.T) {
	for unknown, want := range map[string]int{"": 0, "the leader is slow": 1} {
		if got := sites(&api.SitesSummary{Unknown: unknown}); len(got) != want {
			t.Errorf("with %q: %v, want %d findings", unknown, got, want)
		}
	}
}
