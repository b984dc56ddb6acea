package console_test

import (
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestOneRepositoryIsMadePublicAndPrivate(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	for _, repo := range []string{"web/shop", "web/shop/db", "web/blog"} {
		r.push(repo, "1", repo)
	}
	mira := r.account("mira", "registry-admin")
	const shop = "/console/images/web/shop"
	_, page := mira.get(shop)
	wantText(t, page, `href="`+shop+`/-/public"`)
	_, page = mira.get(shop + "/-/public")
	wantText(t, page, "even if you delete the repository")

	page = mira.leads(shop+"/-/public", mira.ask(shop+"/-/public"), shop)
	wantText(t, page, "Everybody may pull from web/shop now.", `href="`+shop+`/-/private"`)
	anybody := login{}
	if !r.can(anybody, "pull", "web/shop") || r.can(anybody, "push", "web/shop") ||
		r.can(anybody, "pull", "web/shop/db") || r.can(anybody, "pull", "web/blog") {
		t.Errorf("the registry has %s", r.state())
	}
	_, page = mira.get(webPage)
	wantText(t, page, "These repositories are public.", `href="`+shop+`"`)

	old := mira.ask(shop + "/-/private")
	r.grant("registry-editor", meta.SubjectGroup, auth.GroupAuthenticated, "web/shop")
	if status, _, _ := mira.post(shop+"/-/private", old); status != http.StatusConflict {
		t.Errorf("an outdated answer gets the status %d", status)
	}
	wantText(t, mira.leads(shop+"/-/private", mira.ask(shop+"/-/private"), shop), "Only members may pull from web/shop")

	r.grant("registry-viewer", meta.SubjectGroup, auth.GroupUnauthenticated, "web/shop")
	r.grant("registry-viewer", meta.SubjectGroup, auth.GroupUnauthenticated, "web")
	page = mira.leads(shop+"/-/private", mira.ask(shop+"/-/private"), shop)
	if wantText(t, page, "Another role still lets others pull"); strings.Contains(page, "Make p") {
		t.Errorf("a repository of a public namespace has a button:\n%s", content(page))
	}
}

func TestARepositoryIsNotMadePublicWithoutASlashOrAPermission(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web", "1", "one")
	r.push("web/shop", "1", "one")
	mira, ann := r.account("mira", "registry-admin"), r.account("ann", "registry-editor")
	before := r.state()
	for path, v := range map[string]*visitor{"/console/images/web": mira, "/console/images/web/shop": ann} {
		if status, page := v.get(path); status != http.StatusOK || strings.Contains(page, "Make public") {
			t.Errorf("%s has the status %d:\n%s", path, status, content(page))
		}
		if status, _, _ := v.post(path+"/-/public", nil); status < http.StatusBadRequest || r.state() != before {
			t.Errorf("%s was made public, with the status %d", path, status)
		}
	}
}

func TestTheQuestionForACacheNamesPrivateImages(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.apply("Upstream", "{name: far}", "{registry: '"+strings.TrimPrefix(r.url, "http://")+"', offline: true}")
	root := r.visitor(r.admin.User, r.admin.Password)
	for repo, cached := range map[string]bool{"far/secret/app": true, "web/shop": false} {
		_, page := root.get("/console/images/" + repo + "/-/public")
		if wantText(t, page, "Make public"); strings.Contains(page, "shares a private image") != cached {
			t.Errorf("the question for %s is\n%s", repo, content(page))
		}
	}
}
