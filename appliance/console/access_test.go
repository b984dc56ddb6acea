package console_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// grants returns the roles on web as ROLE SUBJECT.
func (r *registry) grants() string {
	r.Helper()
	all, err := r.admin.Grants(r.Context())
	r.must(err)
	var texts []string
	for _, g := range all {
		if g.On == "web" {
			texts = append(texts, strings.TrimPrefix(g.Role, "registry-")+" "+g.Subject)
		}
	}
	return strings.Join(texts, ", ")
}

func TestTeamIsManagedByItsAdministrators(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	mira, ann := r.account("mira", "registry-admin"), r.account("ann", "registry-viewer")
	r.account("joe", "")
	const page = "/console/teams/web"
	if _, text := ann.get(page); strings.Contains(text, "mira") || strings.Contains(text, "/-/add") {
		t.Errorf("a member who may only pull sees\n%s", content(text))
	}
	_, text := mira.get("/console/teams/")
	wantText(t, text, "Admin", "2 members")
	mira.leads(page+"/-/add", url.Values{"name": {"joe"}, "kind": {"User"}, "role": {"registry-viewer"}}, page)
	if got := r.grants(); got != "viewer ann, viewer joe, admin mira" && got != "admin mira, viewer ann, viewer joe" {
		t.Errorf("after adding joe, the roles are %s", got)
	}
	_, text = mira.get(page)
	members := regexp.MustCompile(`name="member" value="([^"]*)"`).FindAllStringSubmatch(text, -1)
	change := url.Values{}
	for _, m := range members {
		key := html.UnescapeString(m[1])
		old, err := url.ParseQuery(key)
		r.must(err)
		role := old.Get("role")
		if old.Get("subject") == "joe" {
			role = "registry-editor"
		}
		change.Add("member", key)
		change.Add("role", role)
		if old.Get("subject") == "ann" {
			defer mira.leads(page+"/-/members", url.Values{"remove": {key}}, page)
		}
	}
	wantText(t, mira.leads(page+"/-/members", change, page), "Changed the role of joe.")
	if got := r.grants(); !strings.Contains(got, "editor joe") || strings.Contains(got, "viewer joe") {
		t.Errorf("after changing the role of joe, the roles are %s", got)
	}
	none := url.Values{"name": {"web/none"}, "kind": {"Token"}, "role": {"registry-viewer"}}
	status, text, _ := mira.post(page+"/-/add", none)
	if status != http.StatusNotFound && status != http.StatusBadRequest {
		t.Errorf("a robot that does not exist: %d", status)
	}
	wantText(t, text, `value="web/none"`, "The token web/none does not exist")
}

func TestMembersSayWhichWiderRolesApply(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	mira := r.account("mira", "registry-admin")
	for _, g := range []api.Grant{
		{Role: "registry-viewer", Kind: "Group", Subject: "system:unauthenticated", On: "w*"},
		{Role: "registry-editor", Kind: "User", Subject: "stranger", On: "*"},
	} {
		r.must(r.admin.Grant(r.Context(), g))
	}
	_, text := mira.get("/console/teams/web")
	wantText(t, text, "system:unauthenticated", "on w*", "stranger", "(unknown)", "everywhere")
	if strings.Contains(text, "Remove stranger") {
		t.Error("the page offers to remove a wider role")
	}
}

func TestTeamHasATitleAndADescription(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	mira, ann := r.account("mira", "registry-admin"), r.account("ann", "registry-viewer")
	const page = "/console/teams/web"
	about := url.Values{"title": {"<b>Web shop"}, "description": {"What customers see"}}
	wantText(t, mira.leads(page+"/-/about", about, page), "&lt;b&gt;Web shop: What customers see")
	_, text := ann.get("/console/teams/?q=customers")
	wantText(t, text, "No namespace or member")
	_, text = ann.get("/console/teams/?q=shop")
	wantText(t, text, page, "&lt;b&gt;Web shop")
	r.account("joe", "")
	joe := &api.Client{HTTP: http.DefaultClient, Base: r.url, User: "joe", Password: secret}
	if all, err := joe.Teams(t.Context()); err != nil || len(all) > 0 {
		t.Errorf("a user without a role sees the teams %v, %v", all, err)
	}
	about.Set("title", strings.Repeat("x", 101))
	status, text, _ := mira.post(page+"/-/about", about)
	if status != http.StatusBadRequest {
		t.Errorf("a long title: %d", status)
	}
	wantText(t, text, "at most 100 bytes", about.Get("title"), about.Get("description"))
	wantText(t, mira.leads(page+"/-/about", url.Values{}, page), "was changed")
	if all, err := r.admin.Teams(t.Context()); err != nil || len(all) > 0 {
		t.Errorf("without a text, the teams are %v, %v", all, err)
	}
}

func TestEverybodyMayPullOnlyAfterAQuestion(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	mira := r.account("mira", "registry-admin")
	const page = "/console/teams/web"
	status, text, _ := mira.post(page+"/-/access", url.Values{"access": {"anonymous"}})
	if status != http.StatusOK || r.grants() != "admin mira" {
		t.Errorf("before the question was answered: %d, %s", status, r.grants())
	}
	wantText(t, text, "Let everybody pull from web?", `name="sure"`)
	for _, step := range []struct{ access, want, says string }{
		{"anonymous", "viewer system:unauthenticated", "Everybody may pull from web now."},
		{"shared", "viewer system:authenticated", "Everybody who is signed in may pull from web now."},
		{"private", "", "Only members may pull from web now."},
	} {
		text := mira.leads(page+"/-/access", url.Values{"access": {step.access}, "sure": {"1"}}, page)
		wantText(t, text, step.says, `value="`+step.access+`" checked`)
		if got := strings.Trim(strings.Replace(r.grants(), "admin mira", "", 1), ", "); got != step.want {
			t.Errorf("%s: the roles are %s", step.access, got)
		}
	}
}

// secretOn returns the secret on a page, and checks that caches must not store the page.
func secretOn(t *testing.T, text string, head http.Header) string {
	t.Helper()
	found := regexp.MustCompile(`id="secret">([^<]+)<`).FindStringSubmatch(text)
	if found == nil || head.Get("Cache-Control") != "no-store" {
		t.Fatalf("there is no secret, or it may be kept: %s\n%s", head.Get("Cache-Control"), content(text))
	}
	return found[1]
}

func TestSecretsAreShownOnce(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	mira := r.account("mira", "registry-admin")
	robot := url.Values{"name": {"web/ci"}, "role": {"registry-viewer"}, "on": {"web"}, "days": {"30"}}
	status, text, head := mira.post("/console/robots/-/new", robot)
	if status != http.StatusOK {
		t.Fatalf("new robot: %d\n%s", status, content(text))
	}
	secret := secretOn(t, text, head)
	ci := &api.Client{HTTP: http.DefaultClient, Base: r.url, User: "web/ci", Password: secret}
	if _, err := ci.Tags(t.Context(), api.TagsQuery{Repository: "web/shop"}); err != nil {
		t.Errorf("the robot cannot read: %v", err)
	}
	if _, text := mira.get("/console/robots/"); strings.Contains(text, secret) || !strings.Contains(text, "in 29 days") {
		t.Errorf("afterwards, the page has the secret, or not the robot\n%s", content(text))
	}
	status, text, _ = mira.post("/console/robots/-/new", robot)
	if status != http.StatusConflict && status != http.StatusBadRequest || !strings.Contains(text, `value="web/ci"`) {
		t.Errorf("the same robot again: %d\n%s", status, content(text))
	}
	robot.Set("name", "ci")
	status, text, _ = mira.post("/console/robots/-/new", robot)
	if status != http.StatusForbidden {
		t.Errorf("a robot with a name for administrators: %d", status)
	}
	wantText(t, text, `value="ci"`, `value="30" selected`, "may not create the token ci")
	_, text = mira.get("/console/robots/-/secret?name=web/ci")
	wantText(t, text, "The old secret is revoked immediately.")
	_, text, head = mira.post("/console/robots/-/secret", url.Values{"name": {"web/ci"}})
	old := *ci
	ci.Password = secretOn(t, text, head)
	if _, err := ci.Tags(t.Context(), api.TagsQuery{Repository: "web/shop"}); err != nil {
		t.Errorf("the robot cannot read with its new secret: %v", err)
	}
	if _, err := old.Tags(t.Context(), api.TagsQuery{Repository: "web/shop"}); err == nil {
		t.Error("the robot can read with its old secret")
	}
	_, text = mira.get("/console/robots/-/delete?name=web/ci")
	wantText(t, text, "Delete the token web/ci?", "Pull on web")
	mira.leads("/console/robots/-/delete", url.Values{"name": {"web/ci"}}, "/console/robots/")
	if _, err := ci.Tags(t.Context(), api.TagsQuery{Repository: "web/shop"}); err == nil {
		t.Error("a deleted robot can read")
	}

	root := r.visitor(r.admin.User, r.admin.Password)
	_, text, head = root.post("/console/accounts/-/new", url.Values{"name": {"joe"}, "groups": {"dev, ops team,"}})
	first := secretOn(t, text, head)
	wantText(t, text, "dev, ops team")
	r.visitor("joe", first)
	_, text, head = root.post("/console/accounts/-/password", url.Values{"name": {"joe"}})
	r.visitor("joe", secretOn(t, text, head))
	status, text, _ = root.post("/console/accounts/-/delete", url.Values{"name": {"joe"}, "typed": {"jo"}})
	if status != http.StatusBadRequest || !strings.Contains(text, `value="jo"`) {
		t.Errorf("delete joe with a wrong name: %d\n%s", status, content(text))
	}
	text = root.leads("/console/accounts/-/delete", url.Values{"name": {"joe"}, "typed": {"joe"}}, "/console/accounts/")
	if wantText(t, text, "The user joe was deleted."); strings.Contains(text, "dev, ops") {
		t.Errorf("the deleted account is still there\n%s", content(text))
	}
}

func TestNamesOfUsersStayText(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	r.push("web/shop", "2", "two")
	const name = `"><script>alert(1)</script>`
	evil := r.account(name, "registry-admin")
	_, err := r.admin.AddUser(t.Context(), "joe", api.UserRequest{Password: secret, Groups: []string{name}})
	r.must(err)
	root := r.visitor(r.admin.User, r.admin.Password)
	const shop = "/console/images/web/shop"
	pages := []string{evil.leads(shop+"/-/delete", url.Values{"tag": {"1"}}, shop)}
	status, text, _ := root.post("/console/robots/-/new", url.Values{
		"name": {name}, "role": {"registry-viewer"}, "on": {"web"}, "days": {"30"},
	})
	if pages = append(pages, text); status != http.StatusOK {
		t.Errorf("new robot: %d\n%s", status, content(text))
	}
	for path, form := range map[string]url.Values{
		"/console/teams/-/new":              {"typed": {name}},
		"/console/teams/web/-/add":          {"name": {name}, "kind": {name}, "role": {name}},
		"/console/accounts/-/new":           {"name": {name}, "groups": {name}},
		"/console/accounts/-/delete":        {"name": {name}, "typed": {name + "x"}},
		"/console/images/web/shop:2/-/copy": {"typed": {name}},
	} {
		status, text, _ := root.post(path, form)
		if pages = append(pages, text); status < http.StatusBadRequest || !strings.Contains(text, html.EscapeString(name)) {
			t.Errorf("%s: %d, without what was typed\n%s", path, status, content(text))
		}
	}
	for _, path := range []string{
		"/console/accounts/", "/console/robots/", "/console/teams/", "/console/teams/web", "/console/deleted/",
		"/console/images/web/shop?view=deleted", "/console/accounts/-/delete?name=" + url.QueryEscape(name),
		"/console/robots/-/delete?name=" + url.QueryEscape(name), "/console/deleted/?q=" + url.QueryEscape(name),
	} {
		status, text := root.get(path)
		if pages = append(pages, text); status != http.StatusOK {
			t.Errorf("%s: %d", path, status)
		}
	}
	for _, text := range pages {
		if strings.Contains(text, "<script>") {
			t.Errorf("a name became a part of the page: %s", content(text))
		}
	}
}

func TestAllPagesNameTheSameRole(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	for role, name := range map[string]string{
		"registry-viewer": "Pull", "system:image-pusher": "Push", "registry-editor": "Push and delete",
		"registry-admin": "Admin",
	} {
		v := r.account(strings.TrimPrefix(role, "system:"), role)
		for path, want := range map[string]string{
			"/console/": ">" + name + "</td>", "/console/teams/": ">" + name + "</td>",
			"/console/teams/web": "your role: " + name + "<",
		} {
			if _, page := v.get(path); !strings.Contains(page, want) {
				t.Errorf("%s calls %s something other than %q:\n%s", path, role, name, content(page))
			}
		}
	}
}
