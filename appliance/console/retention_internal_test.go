package console

import (
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestTheButtonOfRetentionCoversOnlyListedRows(t *testing.T) {
	decisions := []api.RetainedTag{
		{Tag: "kept"},
		{Tag: "suspended", Delete: true, Suspended: true},
		{Tag: "listed", Delete: true},
		{Tag: "beyond", Delete: true},
	}
	list := newDecisionList(&api.RetentionRequest{DryRun: true}, 2)
	for _, d := range decisions {
		list.add(d)
	}

	r := list.report(true)
	if len(r.Rows) != 2 || r.More != 2 || !slices.Equal(list.marks, []string{decisions[2].Mark()}) {
		t.Errorf("the report is %+v, with the marks %q", r, list.marks)
	}
}
