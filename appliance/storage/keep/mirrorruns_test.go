package keep_test

import (
	"testing"
	"time"

	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/kube/resource"
)

func TestAnOutageKeepsTheLastSelectionOfAMirror(t *testing.T) {
	mirror := resource.Mirror{Repository: "app"}
	mirrors := mirrorsOf(t, mirror)
	for _, run := range []keep.MirrorRun{{}, {Tags: new(3)}, {Retry: time.Minute}} {
		if err := mirrors.RecordRun(t.Context(), "up/app", mirror, run); err != nil {
			t.Fatal(err)
		}
	}

	last, err := mirrors.LastRun("up/app", mirror)
	if err != nil {
		t.Fatal(err)
	}
	if last.Tags == nil || *last.Tags != 3 || last.Retry != time.Minute {
		t.Errorf("the last run is %+v, want one with 3 tags that is retried", last)
	}
}
