package console_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// forms returns the forms that users can send, by path. The objects that they name exist in
// [TestFormsOfWhoMayNotChangeNothing].
func forms() map[string]url.Values {
	return map[string]url.Values{
		"/console/images/web/shop/-/delete":            {"tag": {"1"}},
		"/console/images/web/shop/-/delete-repository": {"typed": {"web/shop"}},
		"/console/images/web/shop/-/undo":              {"from": {"0"}, "until": {"9999999999999"}},
		"/console/images/web/shop:1/-/copy":            {"typed": {"2"}},
		"/console/images/web/shop/-/point":             {"tag": {"1"}, "digest": {digest.FromString("x").String()}},
		"/console/teams/web/-/add":                     {"name": {"joe"}, "kind": {"User"}, "role": {"registry-admin"}},
		"/console/teams/web/-/members":                 {"remove": {"role=registry-viewer&kind=User&subject=ann&on=web"}},
		"/console/teams/web/-/access":                  {"access": {"anonymous"}, "sure": {"1"}},
		"/console/teams/web/-/about":                   {"title": {"Web"}},
		"/console/deleted/-/restore":                   {"what": {"web/shop:old"}},
	}
}

// accessForms returns the forms for administrators and for the robots of a team. Their answers do not depend on which
// objects exist.
func accessForms() map[string]url.Values {
	return map[string]url.Values{
		"/console/robots/-/new":        {"name": {"web/ci"}, "role": {"registry-viewer"}, "on": {"web"}, "days": {"30"}},
		"/console/sites/-/new":         {"name": {"ship"}},
		"/console/sites/-/withdraw":    {"typed": {"web/shop:1"}},
		"/console/rollouts/a/-/undo":   {},
		"/console/teams/-/new":         {"typed": {"ops"}},
		"/console/accounts/-/new":      {"name": {"eve"}, "admin": {"on"}},
		"/console/accounts/-/password": {"name": {"admin"}},
		"/console/accounts/-/delete":   {"name": {"ann"}, "typed": {"ann"}},
	}
}

func TestFormsOfWhoMayNotChangeNothing(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "old", "old")
	r.push("web/shop", "1", "one")
	root := r.visitor(r.admin.User, r.admin.Password)
	root.leads("/console/images/web/shop/-/delete", url.Values{"tag": {"old"}}, "/console/images/web/shop")
	r.must(r.admin.ChangeTagRules(t.Context(), func([]meta.TagRule) ([]meta.TagRule, error) {
		return []meta.TagRule{{Repositories: "web/*", Tags: "rel*"}}, nil
	}))
	joe, ann, mira := r.account("joe", ""), r.account("ann", "registry-viewer"), r.account("mira", "registry-editor")
	before := r.state()
	const signIn, no, absent = http.StatusSeeOther, http.StatusForbidden, http.StatusNotFound
	for _, who := range []struct {
		name string
		*visitor
		want int
	}{
		{"nobody", r.visitor("", ""), signIn},
		{"somebody without a role", joe, absent},
		{"a user who may pull", ann, no},
	} {
		for path, form := range forms() {
			status, text, head := who.post(path, form)
			if status != who.want || status == signIn && head.Get("Location")[:len("/console/signin")] != "/console/signin" {
				t.Errorf("%s as %s: %d, want %d\n%s", path, who.name, status, who.want, content(text))
			}
		}
	}
	for who, v := range map[string]*visitor{"mira": mira, "nobody": r.visitor("", "")} {
		for path, form := range accessForms() {
			status, text, _ := v.post(path, form)
			if want := map[string]int{"mira": no, "nobody": signIn}[who]; status != want {
				t.Errorf("%s as %s: %d, want %d\n%s", path, who, status, want, content(text))
			}
		}
	}
	all := forms()
	maps.Copy(all, accessForms())
	for path, form := range all {
		for _, head := range [][]string{{"Origin", "https://elsewhere.example"}, {"Sec-Fetch-Site", "cross-site"}} {
			if status, _, _ := root.post(path, form, head...); status != http.StatusForbidden {
				t.Errorf("%s with %s: %d", path, head, status)
			}
		}
		if status, _ := root.get(path); status == http.StatusSeeOther {
			t.Errorf("a link to %s changes something", path)
		}
	}
	if after := r.state(); after != before {
		t.Errorf("the registry has changed from\n%s\nto\n%s", before, after)
	}
}

// state describes everything that forms can change.
func (r *registry) state() string {
	r.Helper()
	deleted, err := r.admin.Deleted(r.Context(), "")
	r.must(err)
	users, err := r.admin.Users(r.Context())
	r.must(err)
	robots, err := r.admin.Tokens(r.Context())
	r.must(err)
	grants, err := r.admin.Grants(r.Context())
	r.must(err)
	rules, err := r.admin.TagRules(r.Context())
	r.must(err)
	teams, err := r.admin.Teams(r.Context())
	r.must(err)
	text := r.tags() + fmt.Sprintf("\n%d users, %v, %v, %v, %v", len(users), robots, grants, teams, rules)
	for _, d := range deleted {
		text += "\ndeleted " + string(d.Tag) + " " + d.Digest.String()
	}
	return text
}
