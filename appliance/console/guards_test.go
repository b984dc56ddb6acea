package console_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

// commands returns the texts of a page that have a copy button.
func commands(page string) (all []string) {
	for _, m := range regexp.MustCompile(`<code>([^<]*)</code><button`).FindAllStringSubmatch(page, -1) {
		all = append(all, html.UnescapeString(m[1]))
	}
	return all
}

func TestLinksPutOnlyValidNamesIntoCommands(t *testing.T) {
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	for _, c := range []struct{ team, name, want string }{
		{"web", "shop", "web/shop"},
		{"web", "x;touch y", "TEAM/NAME"},
		{"$(id)", "", "TEAM/NAME"},
		{"web", "x\nid", "TEAM/NAME"},
	} {
		_, page := root.get("/console/images/-/new?" + url.Values{"team": {c.team}, "name": {c.name}}.Encode())
		want := "podman push IMAGE " + strings.TrimPrefix(r.url, "http://") + "/" + c.want + ":TAG"
		if all := commands(page); len(all) == 0 || all[0] != want {
			t.Errorf("%q and %q: %q", c.team, c.name, all)
		}
	}
}

func TestANewAccountSeesNothingOfADeletedOne(t *testing.T) {
	r := startRegistry(t)
	client := &api.Client{HTTP: http.DefaultClient, Base: r.url, User: "ann", Password: secret}
	// use creates the account and a token, and returns the session with the activities that it sees.
	use := func(token string) (*visitor, string) {
		v := r.account("ann", "registry-viewer")
		_, err := client.AddToken(t.Context(), token, api.TokenRequest{Role: "registry-viewer", On: []string{"web"}})
		r.must(err)
		_, activities := v.get("/console/activity/?format=json")
		return v, activities
	}
	old, _ := use("ann/laptop")
	r.must(r.admin.DeleteUser(t.Context(), "ann"))
	if _, seen := use("ann/phone"); strings.Contains(seen, "laptop") || !strings.Contains(seen, "phone") {
		t.Errorf("the new account sees %s", seen)
	}
	if status, _ := old.get("/console/"); status != http.StatusSeeOther {
		t.Errorf("the old session gets %d", status)
	}
}

func TestANewRobotWasNotUsed(t *testing.T) {
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	used := func() bool {
		_, page := root.get("/console/robots/")
		return strings.Contains(page, "just now")
	}
	for range 2 {
		password, err := r.admin.AddToken(t.Context(), "ci", api.TokenRequest{})
		r.must(err)
		if used() {
			t.Error("a new robot has been used")
		}
		if r.visitor("ci", password); !used() {
			t.Error("the use of a robot is not shown")
		}
		r.must(r.admin.DeleteToken(t.Context(), "ci"))
	}
}

func TestSignInWithAWrongCode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	i, b := w.withIssuer(), w.browser()
	status, text, _ := b.get(strings.Replace(i.answer(w, b.begin("/console/")), "code=", "code=A", 1))
	if status != http.StatusForbidden || !strings.Contains(text, "You were not signed in") {
		t.Errorf("%d\n%s", status, content(text))
	}
}
