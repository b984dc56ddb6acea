package imagestream

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, resyncKind)
	recordtest.Frozen(t, retryKind)
	recordtest.Frozen(t, markerKind)
}
