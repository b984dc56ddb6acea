package gc

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, heldKind)
	recordtest.Frozen(t, scrubKind)
}
