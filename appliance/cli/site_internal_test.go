package cli

import (
	"strings"
	"testing"
)

func TestTheWideTableOfSitesHasTheReleasedColumns(t *testing.T) {
	t.Parallel()
	var table strings.Builder
	siteTable(&table, nil, true)
	const want = "SITE STATE READY REMAINING ETA SEEN DISK VERSION LABELS PROBLEM"
	if got := strings.Join(strings.Fields(table.String()), " "); got != want {
		t.Errorf("the columns are %s, want %s", got, want)
	}
}
