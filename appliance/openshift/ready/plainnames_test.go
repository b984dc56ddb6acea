package ready_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
)

func TestAnImageUnderItsPlainNameIsMissingAndGetsAHint(t *testing.T) {
	w := newWorld(t)
	w.TagPlaces = func(host string, repo meta.RepoName) []meta.RepoName { return w.Places(host, repo)[:1] }
	w.PlainNameAdvice = func(host string, repo meta.RepoName) (meta.RepoName, string) { return repo, "allow " + host }
	pause := w.push("rancher/pause", "3", releasetest.NewImage(t, "amd64", nil, nil))
	w.Cluster = func(context.Context) ([]usage.Use, usage.Setup, error) {
		return []usage.Use{{Image: "rancher/pause:3", By: []string{"pod a/b"}}}, w.setup, nil
	}

	list := func(name string) api.ReadyRequest { return api.ReadyRequest{Images: []api.NeededImage{{Name: name}}} }
	admin := api.Viewer{Admin: true}
	stranger := api.Viewer{MayPull: func(context.Context, meta.RepoName) (bool, error) { return false, nil }}
	for name, c := range map[string]struct {
		viewer        api.Viewer
		request       api.ReadyRequest
		missing, hint bool
	}{
		"by tag":         {admin, list("docker.io/rancher/pause:3"), true, true},
		"by digest":      {admin, list("docker.io/rancher/pause@" + pause.Digest.String()), false, false},
		"another tag":    {admin, list("docker.io/rancher/pause:4"), true, false},
		"without a role": {stranger, list("docker.io/rancher/pause:3"), true, false},
		"in a pod":       {admin, to(), true, true},
	} {
		r, err := w.Ready(t.Context(), c.viewer, c.request)
		w.must(err)
		hint := strings.Contains(fmt.Sprint(r.Notes), "allow docker.io")
		if missing := len(r.Missing) > 0; missing != c.missing || hint != c.hint {
			t.Errorf("%s: missing %v, notes %q", name, r.Missing, r.Notes)
		}
	}
}
