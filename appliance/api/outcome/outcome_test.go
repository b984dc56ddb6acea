package outcome_test

import (
	"context"
	"io"
	"reflect"
	"testing"

	"skerry.dev/skerry/appliance/api/outcome"
)

func TestTheAuditLogSeesWhatAHandlerSets(t *testing.T) {
	request := outcome.Track(t.Context())
	handler, cancel := context.WithCancel(request)
	defer cancel()
	want := outcome.Outcome{DryRun: true, Err: io.ErrUnexpectedEOF}
	*outcome.Of(handler) = want
	if got := *outcome.Of(request); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := *outcome.Of(outcome.Track(request)); !reflect.DeepEqual(got, outcome.Outcome{}) {
		t.Errorf("a request within the request begins with %+v", got)
	}
}

func TestRequestsWithoutTrackShareNothing(t *testing.T) {
	outcome.Of(t.Context()).DryRun = true
	if outcome.Of(t.Context()).DryRun {
		t.Error("the change was kept")
	}
}
