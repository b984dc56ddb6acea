package objects

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestRecordsAreFrozen(t *testing.T) {
	recordtest.Frozen(t, ClusterObjectsKind)
	recordtest.Frozen(t, ClusterLimitsKind)
	recordtest.Frozen(t, inForceKind)
	recordtest.Frozen(t, retentionUpgradeKind)
	recordtest.Frozen(t, lastRunKind)
	recordtest.Frozen(t, teamTagRulesKind)
	recordtest.Frozen(t, lookupResultsKind)
}
