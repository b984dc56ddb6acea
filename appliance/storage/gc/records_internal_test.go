package gc

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, scrubKind)
}
