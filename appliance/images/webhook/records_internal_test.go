package webhook

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, pullsKind)
	recordtest.Frozen(t, pageKind)
	recordtest.Frozen(t, stateKind)
}
