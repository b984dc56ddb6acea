package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestTokensOfOnesOwn(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	mira := r.account("mira", "registry-editor")
	_, text := mira.get("/console/tokens/")
	wantText(t, text, "You have no token", `name="on" type="text" value=""`)
	form := url.Values{"name": {"laptop"}, "role": {"registry-viewer"}, "on": {"web"}, "days": {"30"}}
	status, text, head := mira.post("/console/tokens/-/new", form)
	if status != http.StatusOK {
		t.Fatalf("new token: %d\n%s", status, content(text))
	}
	wantText(t, text, "podman login -u mira/laptop", "docker login -u mira/laptop", "helm registry login -u mira/laptop")
	token := &api.Client{HTTP: http.DefaultClient, Base: r.url, User: "mira/laptop", Password: secretOn(t, text, head)}
	if _, err := token.Tags(t.Context(), api.TagsQuery{Repository: "web/shop"}); err != nil {
		t.Errorf("the token cannot read: %v", err)
	}
	all := api.ImagesRequest{Images: []string{"web/shop:1"}}
	gone, err := token.DeleteImages(t.Context(), all, func(api.ImagesReport) {})
	if err == nil && len(gone.Images) > 0 {
		t.Error("a token that may only pull has deleted an image")
	}
	form.Set("role", "registry-admin")
	form.Set("name", "more")
	status, text, _ = mira.post("/console/tokens/-/new", form)
	if status != http.StatusForbidden {
		t.Errorf("a token with more permissions than its owner: %d", status)
	}
	wantText(t, text, `value="more"`, "does not have all of these permissions")
	if status, _, _ := mira.post("/console/tokens/-/delete", url.Values{"name": {"ci"}}); status != http.StatusNotFound {
		t.Errorf("to delete a robot of others: %d", status)
	}
	mira.leads("/console/tokens/-/delete", url.Values{"name": {"mira/laptop"}}, "/console/tokens/")
	if _, err := token.Tags(t.Context(), api.TagsQuery{Repository: "web/shop"}); err == nil {
		t.Error("a deleted token can still read")
	}
	robot := r.visitor("", "")
	robot.leads("/console/signin", url.Values{"password": {r.robot("ci")}}, "/console/")
	status, text = robot.get("/console/tokens/")
	if status != http.StatusForbidden || strings.Contains(text, "My tokens") {
		t.Errorf("a robot has tokens of its own: %d", status)
	}
}

// robot makes a robot without a role, and returns its secret.
func (r *registry) robot(name string) string {
	r.Helper()
	secret, err := r.admin.AddToken(r.Context(), name, api.TokenRequest{})
	r.must(err)
	return secret
}

func TestUsersOfAnIssuerGetATokenForATerminal(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	i := w.withIssuer()
	w.push("web/shop", "1", "text")
	w.grant("registry-viewer", meta.SubjectGroup, "engineering", "web")
	b := w.browser()
	b.get(i.answer(w, b.begin("/console/")))
	_, text, _ := b.get("/console/")
	wantText(t, text, "You have no password for a terminal", `href="/console/tokens/"`)
	status, text, head := b.post("/console/tokens/-/terminal", nil)
	if status != http.StatusOK {
		t.Fatalf("a token for a terminal: %d\n%s", status, content(text))
	}
	wantText(t, text, "podman login -u token")
	w.browser().signIn("whoever", secretOn(t, text, head))
}
