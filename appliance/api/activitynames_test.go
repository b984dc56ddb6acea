package api_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestEveryRouteHasAShortName(t *testing.T) {
	const nameMax = 28
	_, _, h := described(t)
	namer := api.NewActivityNamer()
	for pattern := range patterns(t, h) {
		request := strings.NewReplacer("{", "", "}", "").Replace(pattern)
		got := namer.Name(api.Activity{Act: request + "?key=value"})
		if got.Action == "" || len(got.Action) > nameMax || strings.Contains(got.Action, "Unknown") {
			t.Errorf("%s is called %q; add a name of at most %d bytes to shortActions", pattern, got.Action, nameMax)
		}
		if strings.HasPrefix(got.Target, "/") || strings.Contains(got.Target, "?") {
			t.Errorf("%s has the target %q", pattern, got.Target)
		}
	}
}

func TestRequestsAreNamedWithoutTheirPaths(t *testing.T) {
	namer := api.NewActivityNamer()
	for _, c := range []struct{ request, action, target string }{
		{"POST " + api.Prefix + "/backup/changes?keys=no", "Create a backup", ""},
		{"PUT " + api.Prefix + "/tokens/shop%2Fci/secret", "Renew a token", "shop/ci"},
		{"PUT " + api.Prefix + "/tokens/shop%2", "Unknown request", ""},
		{"GET " + api.Prefix + "/webhooks/ci", "Read", "webhooks/ci"},
		{"PATCH /apis/image.openshift.io/v1/namespaces/shop/imagestreams/web?a=b", "Change", "imagestreams/web in shop"},
		{"GET /metrics", "Read the metrics", ""},
		{"GET /apis/other?a=b", "Unknown request", ""},
	} {
		if got := namer.Name(api.Activity{Act: c.request}); got.Action != c.action || got.Target != c.target {
			t.Errorf("%s: %q of %q, want %q of %q", c.request, got.Action, got.Target, c.action, c.target)
		}
	}
}
