package cli

import (
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestTheEntryOfAFailingMirrorHasANote(t *testing.T) {
	u := api.UpstreamStatus{Failing: []string{"team/app: none of the 2 tags can be copied"}}
	if mirrorNote(u, api.MirrorStatus{Repository: "team/app"}) == "" {
		t.Error("the failing entry has no note")
	}
	if got := mirrorNote(u, api.MirrorStatus{Repository: "team"}); got != "" {
		t.Errorf("another entry has the note %q", got)
	}
}
