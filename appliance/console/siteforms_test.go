package console_test

import (
	"net/http"
	"net/url"
	"regexp"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

func TestAFleetIsRunFromTheConsole(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	admin := r.visitor(r.admin.User, r.admin.Password)
	site := url.Values{"name": {"ship"}, "labels": {"kind=ship"}}
	_, text, head := admin.post("/console/sites/-/new", site)
	wantText(t, text, "skerry site join http")
	if head.Get("Cache-Control") != "no-store" {
		t.Error("a cache may keep the join token")
	}
	for _, form := range []url.Values{site, {"name": {"Ship 2"}}, {"name": {"b"}, "labels": {"ship"}}} {
		status, text, _ := admin.post("/console/sites/-/new", form)
		wantText(t, text, `value="`+form.Get("name")+`"`)
		if status != http.StatusBadRequest && status != http.StatusConflict {
			t.Errorf("%v: status %d", form, status)
		}
	}

	r.push("web/shop", "1.0", "good")
	r.push("web/shop", "1.1", "bad")
	for name, filter := range map[string]string{"try": "newest: 1", "rest": "tags: ['1.0']"} {
		_, err := r.admin.ApplyObject(t.Context(), api.ApplyRequest{Document: "{apiVersion: skerry.dev/v1, kind: Rollout, " +
			"metadata: {name: " + name + "}, spec: {images: [{repository: web/shop, " + filter + "}]}}"})
		r.must(err)
	}
	const rest = "/console/rollouts/rest"
	revision := regexp.MustCompile(`sha256:[0-9a-f]{64}`)
	for _, step := range []struct{ path, asks, says string }{
		{"/console/rollouts/try/-/promote?to=rest", "At its sites: Removes web/shop:1.0", "(pinned)"},
		{rest + "/-/pause", "Pause the rollout rest?", rest + "/-/resume"},
		{rest + "/-/undo", "At its sites: Adds web/shop:1.0", "until you resume it"},
		{rest + "/-/resume", "Resume the rollout rest?", "Removes web/shop:1.0"},
		{rest + "/-/unpin", "Unpin rest?", "follows pushes again"},
	} {
		_, text := admin.get(step.path)
		wantText(t, text, step.asks)
		wantText(t, admin.leads(step.path, url.Values{"revision": {revision.FindString(text)}}, rest), step.says)
	}
	wantText(t, admin.leads(rest+"/-/undo", nil, rest), "no earlier revision")

	const withdraw = "/console/sites/-/withdraw"
	_, text, _ = admin.post(withdraw, url.Values{"typed": {"web/shop"}})
	wantText(t, text, "expected REPOSITORY:TAG")
	wantText(t, admin.leads(withdraw, url.Values{"typed": {"web/shop:1.1"}}, "/console/sites/"),
		"1.0 -1.1", "The withdrawn image is web/shop@sha256:")
}
