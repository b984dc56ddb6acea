package console

import (
	"slices"
	"testing"
)

func TestTheListShowsAFailingWebhook(t *testing.T) {
	r, err := webhookKind().row([]byte(`{"apiVersion": "skerry.dev/v1", "kind": "Webhook", "metadata": {"name": "ci"},
		"status": {"waiting": 3, "problem": "connection refused", "deadLetters": 0}}`))
	want := []string{"Events cannot be delivered: connection refused", "Waiting events: 3"}
	if err != nil || !slices.Equal(r.Notes, want) {
		t.Errorf("%q, %v; want %q", r.Notes, err, want)
	}
}
