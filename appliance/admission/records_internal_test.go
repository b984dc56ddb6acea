package admission

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, waitingKind)
	recordtest.Frozen(t, standInGateKind)
}
