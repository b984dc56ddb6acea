package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

const newRepository = "/console/images/-/new"

func TestNewRepositorySaysHowToPush(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	r.push("ops/tool", "1", "one")
	mira, ann := r.account("mira", "registry-editor"), r.account("ann", "registry-viewer")
	if _, text := mira.get("/console/images/"); !strings.Contains(text, newRepository) {
		t.Error("a user who may push has no button for a new repository")
	}
	if _, text := mira.get(newRepository); !strings.Contains(text, ">web<") || strings.Contains(text, "ops") {
		t.Errorf("the form has other teams than web:\n%s", content(text))
	}
	at := strings.TrimPrefix(r.url, "http://")
	for _, sent := range []struct {
		team, name string
		status     int
		want       string
	}{
		{"web", "api/v2", http.StatusOK, "podman push IMAGE " + at + "/web/api/v2:TAG"},
		{"web", "", http.StatusBadRequest, "This name is invalid."},
		{"web", "Shop", http.StatusBadRequest, "This name is invalid."},
		{"web", "../ops/x", http.StatusBadRequest, "This name is invalid."},
		{"ops", "x", http.StatusForbidden, "You cannot push to ops/x."},
	} {
		form := url.Values{"team": {sent.team}, "name": {sent.name}, "fill": {"import"}}
		if status, text, _ := mira.post(newRepository, form); status != sent.status || !strings.Contains(text, sent.want) {
			t.Errorf("%s/%s: %d, want %d and %q\n%s", sent.team, sent.name, status, sent.status, sent.want, content(text))
		}
	}
	if _, text := ann.get("/console/images/"); strings.Contains(text, newRepository) {
		t.Error("a user who may only pull has a button for a new repository")
	}
	if status, _ := ann.get(newRepository); status != http.StatusForbidden {
		t.Errorf("the form for a user who may only pull: %d", status)
	}
}

func TestNewRepositoryFollowsAnother(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	admin := r.visitor(r.admin.User, r.admin.Password)
	far := faketime.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(far.Close)
	_, err := r.admin.ApplyObject(t.Context(), api.ApplyRequest{Document: `{apiVersion: skerry.dev/v1, kind: Upstream,
		metadata: {name: far.example}, spec: {registry: "` + far.Listener.Addr().String() + `"}}`})
	r.must(err)
	form := url.Values{"team": {"web"}, "fill": {"mirror"}, "source": {"app"}, "tags": {"1.*, 2"}}
	if status, text, _ := admin.post(newRepository, form); status != http.StatusBadRequest ||
		!strings.Contains(text, "with its registry") || !strings.Contains(text, "1.*, 2") {
		t.Errorf("without a registry: %d\n%s", status, content(text))
	}
	for _, repo := range []string{"team/app", "team/other"} {
		form.Set("source", "far.example/"+repo)
		admin.leads(newRepository, form, "/console/upstreams/")
	}
	_, text := admin.get("/console/upstreams/")
	for _, want := range []string{"far.example/team/app", "far.example/team/other", "1.*, 2"} {
		if !strings.Contains(text, want) {
			t.Errorf("the mirrors lack %s:\n%s", want, content(text))
		}
	}
}
