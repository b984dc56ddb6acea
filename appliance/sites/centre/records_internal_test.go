package centre

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, loginKind)
	recordtest.Frozen(t, scopeKind)
	recordtest.Frozen(t, reportsKind)
	recordtest.Frozen(t, historyKind)
	recordtest.Frozen(t, revisionKind)
	recordtest.Frozen(t, lostKind)
	recordtest.Frozen(t, withdrawalsKind)
}
