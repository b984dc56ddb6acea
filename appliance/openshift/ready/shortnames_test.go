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

func TestAPodWithAShortNameGetsAWarningExceptOnOpenShift(t *testing.T) {
	w := newWorld(t)
	w.Places = func(_ string, repo meta.RepoName) []meta.RepoName { return []meta.RepoName{repo, "docker.io/" + repo} }
	w.push("docker.io/rancher/pause", "3", releasetest.NewImage(t, "amd64", nil, nil))

	warns := func(image string) bool {
		w.Cluster = func(context.Context) ([]usage.Use, usage.Setup, error) {
			return []usage.Use{{Image: image, By: []string{"pod a/b"}}}, w.setup, nil
		}
		r, err := w.Ready(t.Context(), api.Viewer{Admin: true}, to())
		w.must(err)
		return strings.Contains(fmt.Sprint(r.Notes), api.WarningNote+"containerd")
	}

	if !warns(here+"/rancher/pause:3") || warns(here+"/docker.io/rancher/pause:3") || warns("rancher/pause:3") {
		t.Error("only the short name with this registry's host must get a warning")
	}
	w.runs(w.publish("4.20.0"), "stable-4.20")
	if warns(here + "/rancher/pause:3") {
		t.Error("CRI-O gets a warning")
	}
}
