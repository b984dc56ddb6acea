package access

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, teamKind)
	recordtest.Frozen(t, authorKind)
	recordtest.Frozen(t, promoterKind)
	recordtest.Frozen(t, endedKind)
}
