package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestUpstreams(t *testing.T) {
	w, as := team(t)
	_, text, _ := as["admin"].get("/console/upstreams/")
	if !strings.Contains(text, "No upstream yet") {
		t.Error("without an upstream, the page does not say so")
	}
	w.status.Upstreams = []api.UpstreamStatus{{
		Name: "quay.io", State: api.LineClients, Speed: 2 << 20, Used: 83 << 30, Monthly: 100 << 30, Forecast: 122 << 30,
		Registry: "quay.io", Saved: 9 << 30, Failing: []string{"ceph/ceph: " + hostile},
	}}
	_, text, _ = as["admin"].get("/console/upstreams/")
	for _, want := range []string{
		"Clients only", "83 GiB of 100 GiB", "122 GiB", "2.0 MiB/s", "1 of 2 fails", "quay.io/ceph/ceph", "v20, &gt;=1.2",
		`alert(1)&lt;/script&gt;\u202e`, "No problem", "9.0 GiB saved",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page does not say %q", want)
		}
	}
	text = as["admin"].follow("/console/upstreams/", url.Values{"do": {"plan"}})
	if did := w.did.taken(); did != "plan []" || !strings.Contains(text, "size is at least 14 GiB, because") ||
		!strings.Contains(text, "2 h 10 min") || !strings.Contains(text, `&lt;/script&gt;\u202e`) {
		t.Errorf("the plan did %q:\n%s", did, text)
	}
}

func TestAMirrorThatSelectsNothingIsNotGreen(t *testing.T) {
	w, as := team(t)
	w.status.Upstreams = []api.UpstreamStatus{{
		Name: "quay.io", State: api.LineOpen,
		Mirrors: []api.MirrorStatus{{Repository: "ceph/ceph", Note: "selects no tag"}},
	}}

	_, text, _ := as["admin"].get("/console/upstreams/")
	if !strings.Contains(text, "selects no tag") || strings.Count(text, "No problem") != 1 {
		t.Errorf("the page is:\n%s", text)
	}
}

func TestAnImageIsImported(t *testing.T) {
	w, as := team(t)
	if _, text, _ := as["admin"].get("/console/upstreams/import"); !strings.Contains(text, `name="source"`) {
		t.Error("there is no form")
	}
	form := url.Values{
		"source": {" quay.io/ceph/ceph "}, "tags": {"v20 v19.*"}, "platforms": {"linux/amd64, linux/arm64"},
		"into": {"base/ceph"}, "do": {"import"},
	}
	text := as["admin"].follow("/console/upstreams/import", form)
	if did := w.did.taken(); did != "import quay.io/ceph/ceph [v20 v19.*] [linux/amd64 linux/arm64] into base/ceph:" {
		t.Errorf("the form did %q", did)
	}
	if !strings.Contains(text, `href="/console/images/base/ceph:v20"`) || !strings.Contains(text, "left out") {
		t.Errorf("the result does not say what came:\n%s", text)
	}
	form.Set("source", "refused")
	status, text, _ := as["admin"].post("/console/upstreams/import", form)
	if status != http.StatusBadRequest || !strings.Contains(text, `value="base/ceph"`) ||
		!strings.Contains(text, "There is no such image.") {
		t.Errorf("a wrong image: %d\n%s", status, text)
	}
}

func TestTheLinkToTheCentreHasNoForm(t *testing.T) {
	w, as := team(t)
	w.status.Upstreams = []api.UpstreamStatus{{
		Name: "site/centre", State: api.LineOpen, Registry: "centre.example", Saved: 9 << 30,
	}}
	_, text, _ := as["admin"].get("/console/upstreams/")
	if !strings.Contains(text, "9.0 GiB saved") || strings.Contains(text, "Change site/centre") {
		t.Error("the page must show the savings, and offer no change, because there is no Upstream object")
	}
}
