package owner

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, recordKind)
	recordtest.Frozen(t, begunKind)
}
