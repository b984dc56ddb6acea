package storage

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, savedKind)
	recordtest.Frozen(t, noteKind)
}
