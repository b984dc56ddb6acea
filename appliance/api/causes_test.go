package api_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
)

// refusingOperator refuses each object with its error.
type refusingOperator struct {
	api.Operator

	err error
}

func (o refusingOperator) ApplyObject(context.Context, api.ApplyRequest, string) (api.Applied, error) {
	return api.Applied{}, o.err
}

// failureFor returns what a client gets if the operator returns err.
func failureFor(t *testing.T, err error) *api.Failure {
	t.Helper()
	server := httptest.NewServer(api.Handler(api.Config{
		Operator: refusingOperator{err: err}, Log: slog.New(slog.DiscardHandler),
		Audit: func(*http.Request, string, error) {},
		Admit: func(*http.Request) (string, error) { return "ann", nil },
	}))
	defer server.Close()

	client := api.Client{HTTP: server.Client(), Base: server.URL}
	_, err = client.ApplyObject(t.Context(), api.ApplyRequest{})
	f, is := errors.AsType[*api.Failure](err)
	if !is {
		t.Fatal(err)
	}
	return f
}

func TestARewordedFailureKeepsItsCauseAndItsRemedy(t *testing.T) {
	remedies := []problem.Remedy{
		{Action: problem.EditUpstream, Object: "a", Text: "edit a"}, {Action: problem.CopyImage, Text: "copy it"},
	}
	marked := problem.CauseOnlyCopy.Mark(fmt.Errorf("new words; %w, or %w", remedies[0], remedies[1]))

	f := failureFor(t, fmt.Errorf("%w: %w", api.ErrConflict, marked))
	if f.Code != http.StatusConflict || f.Message != "new words; edit a, or copy it" {
		t.Errorf("%d %s", f.Code, f.Message)
	}
	if f.Cause != problem.CauseOnlyCopy || !slices.Equal(f.Remedies, remedies) {
		t.Errorf("cause %q, remedies %#v", f.Cause, f.Remedies)
	}
}

func TestAFailureOfRelease111GetsItsCause(t *testing.T) {
	for message, want := range map[string]problem.Cause{
		"node b has the only copy of 2 blobs; start the node":     problem.CauseOnlyCopy,
		"ann may not administer this registry":                    problem.CauseAdminsOnly,
		"ann may not administer this registry, and has no role":   "",
		"upstream/a has resourceVersion 0 now, the document has":  problem.CauseObjectDeleted,
		"upstream/a has resourceVersion 10 now, the document has": problem.CauseObjectChanged,
		"node b is still draining":                                "",
	} {
		if got := failureFor(t, fmt.Errorf("%w: %s", api.ErrConflict, message)).Cause; got != want {
			t.Errorf("%q has the cause %q, want %q", message, got, want)
		}
	}
}

func TestARewordedFirstScanKeepsItsCause(t *testing.T) {
	if p := (api.IntegrityProblem{Message: "new words", Cause: problem.CauseFirstScan}); !p.Verifying() {
		t.Error("the cause is ignored")
	}
}
