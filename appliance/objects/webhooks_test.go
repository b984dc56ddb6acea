package objects_test

import (
	"errors"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestTheWebhookFormatSlackNeedsAllNodesToKnowIt(t *testing.T) {
	n := newNode(t)
	_, err := n.Meta.PutNode(t.Context(), meta.Node{Server: "a", Name: "a", Level: 16}, "")
	n.must(err)
	for format, want := range map[string]error{resource.Slack: meta.ErrLevel, resource.GitHub: nil} {
		doc := object(resource.WebhookKind, "a", `{"url": "https://a.example", "format": "`+format+`"}`)
		for _, dryRun := range []bool{true, false} {
			if _, err := n.Apply(t.Context(), []byte(doc), dryRun); !errors.Is(err, want) {
				t.Errorf("%s, dry run %t: got %v, want %v", format, dryRun, err, want)
			}
		}
	}
}

func TestAWebhookNamesTheEventsThatItOmits(t *testing.T) {
	n := newNode(t)
	n.WebhookWarning = nil // as offline
	for spec, want := range map[string]string{
		`"events": ["Push"]`:     "add the event TagMoved",
		`"events": ["TagMoved"]`: "add the event Push",
		`"events": ["Degraded"]`: "select the event Problem",
		`"format": "Slack"`:      "select the event Problem",

		`"events": ["Import", "Delete"], "format": "ArgoCD"`: "omits the event Delete",
		`"events": ["Push", "TagMoved"]`:                     "was not checked",
	} {
		got := n.apply(resource.WebhookKind, "a", `{"url": "https://a.example", `+spec+`}`).Warnings
		if len(got) == 0 || !strings.Contains(got[0], want) {
			t.Errorf("%s: got %q, want %q", spec, got, want)
		}
	}
}
