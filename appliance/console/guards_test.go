package console_test

import (
	"context"
	"html"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/console"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// commands returns the texts of a page that have a copy button.
func commands(page string) (all []string) {
	for _, m := range regexp.MustCompile(`<code>([^<]*)</code>\s*<button`).FindAllStringSubmatch(page, -1) {
		all = append(all, html.UnescapeString(m[1]))
	}
	return all
}

func TestLinksPutOnlyValidNamesIntoCommands(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	for _, c := range []struct{ team, name, want string }{
		{"web", "shop", "web/shop"},
		{"web", "x;touch y", "TEAM/NAME"},
		{"$(id)", "", "TEAM/NAME"},
		{"web", "x\nid", "TEAM/NAME"},
	} {
		_, page := root.get("/console/images/-/new?" + url.Values{"team": {c.team}, "name": {c.name}}.Encode())
		want := "podman push IMAGE " + strings.TrimPrefix(r.url, "http://") + "/" + c.want + ":TAG --tls-verify=false"
		if all := commands(page); len(all) == 0 || all[0] != want {
			t.Errorf("%q and %q: %q", c.team, c.name, all)
		}
	}
}

func TestCommandsQuoteTheNameOfTheAccount(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	_, page := r.account("x;id", "").get("/console/")
	if all := commands(page); len(all) == 0 || !strings.HasPrefix(all[0], "podman login -u 'x;id' ") {
		t.Errorf("%q", all)
	}
}

func TestFormsHaveLimits(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	large := url.Values{"name": {strings.Repeat("x", 256<<10)}}
	root := r.visitor(r.admin.User, r.admin.Password)
	status, text, _ := root.post("/console/accounts/-/new", large)
	if status != http.StatusRequestEntityTooLarge || !strings.Contains(text, "limit of 256 KiB") {
		t.Errorf("a large form: %d\n%s", status, content(text))
	}
	if status, _, _ := r.account("joe", "").post("/console/accounts/-/new", large); status != http.StatusForbidden {
		t.Errorf("a large form without the permission: %d", status)
	}
	if status, _, _ := root.post("/console/robots/-/new", url.Values{"name": {"ci"}, "days": {"36501"}}); status != 400 {
		t.Errorf("a robot for more than 100 years: %d", status)
	}
}

func TestSignOutWithoutAMajoritySaysSo(t *testing.T) {
	w := newWorld(t)
	authority, err := auth.New(auth.Config{Source: w.store.DB, Records: stuck{w.store}, Key: make([]byte, 32)})
	w.must(err)
	w.Handler = console.Handler(console.Config{
		Log: slog.New(slog.DiscardHandler), Authority: authority, Changeable: func() error { return meta.ErrUnavailable },
		View: func(r *http.Request) (api.Viewer, error) { return view(authority, r) },
	}, nil)
	b := w.browser().signIn("ann", w.account("ann", false))
	thief := &browser{w, maps.Clone(b.cookies)}
	status, text, _ := b.post("/console/signout", nil)
	if status != http.StatusServiceUnavailable || !strings.Contains(text, "cannot save this now") || len(b.cookies) > 0 {
		t.Errorf("%d, cookies %v\n%s", status, b.cookies, text)
	}
	if status, _, _ := thief.get("/console/"); status != http.StatusSeeOther {
		t.Errorf("a copy of the cookie gets %d", status)
	}
}

// stuck is a metadata store whose cluster has no majority.
type stuck struct{ *meta.Store }

func (stuck) PutSecret(context.Context, string, []byte) error { return meta.ErrUnavailable }

// awaitCreation waits until the clock has reached the creation of each user and token. Each command advances the time
// of the log by a millisecond, so on a fast disk that time can be ahead.
func (r *registry) awaitCreation() {
	users, err := r.admin.Users(r.Context())
	r.must(err)
	for _, u := range users {
		<-time.After(time.Until(u.Created))
	}

	tokens, err := r.admin.Tokens(r.Context())
	r.must(err)
	for _, token := range tokens {
		<-time.After(time.Until(token.Created))
	}
}

func TestANewAccountSeesNothingOfADeletedOne(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	client := &api.Client{HTTP: http.DefaultClient, Base: r.url, User: "ann", Password: secret}
	// use creates the account and a token, and returns the session with the activities that it sees.
	use := func(token string) (*visitor, string) {
		v := r.account("ann", "registry-viewer")
		r.awaitCreation()
		_, err := client.AddToken(t.Context(), token, api.TokenRequest{Role: "registry-viewer", On: []string{"web"}})
		r.must(err)
		_, activities := v.get("/console/activity/?format=json")
		return v, activities
	}
	old, _ := use("ann/laptop")
	if _, err := r.admin.DeleteUser(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	if _, seen := use("ann/phone"); strings.Contains(seen, "laptop") || !strings.Contains(seen, "phone") {
		t.Errorf("the new account sees %s", seen)
	}
	if status, _ := old.get("/console/"); status != http.StatusSeeOther {
		t.Errorf("the old session gets %d", status)
	}
}

func TestANewRobotWasNotUsed(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	used := func() bool {
		_, page := root.get("/console/robots/")
		return strings.Contains(page, "just now")
	}
	for range 2 {
		password, err := r.admin.AddToken(t.Context(), "ci", api.TokenRequest{})
		r.must(err)
		r.awaitCreation()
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
