package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

const (
	webPage    = "/console/teams/web"
	webMembers = webPage + "/-/members"
	webAccess  = webPage + "/-/access"
)

// memberKey returns the value with which a form names a role on web.
func memberKey(role, kind, subject string) string {
	return url.Values{"role": {"registry-" + role}, "kind": {kind}, "subject": {subject}, "on": {"web"}}.Encode()
}

// isAsked sends a form, which must change nothing and lead to a question with the texts. It returns the answer.
func (v *visitor) isAsked(path string, form url.Values, texts ...string) url.Values {
	v.Helper()
	before := v.state()
	status, page, _ := v.post(path, form)
	if status != http.StatusOK || v.state() != before {
		v.Fatalf("%v has asked no question: status %d, roles %s", form, status, v.grants())
	}
	wantText(v.T, page, texts...)
	return answer(v.T, page)
}

func TestTheListOfNamespacesHasPages(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	for i := range 52 {
		r.grant("registry-viewer", meta.SubjectUser, fmt.Sprint("user", i), fmt.Sprintf("n%02d", i))
	}

	root := r.visitor(r.admin.User, r.admin.Password)
	const list = "/console/teams/"
	root.lists(list, `href="`+list+`?after=50"`, "n50<")
	root.lists(list+"?after=50", "n51<", "n49<")
	root.lists(list+"?q=USER51", "n51<", "n50<")
}

func TestEachRoleForEverybodyNeedsAnAnswer(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	mira, joe := r.account("mira", "registry-admin"), r.user("joe")
	for group, client := range map[string]login{auth.GroupAuthenticated: joe, auth.GroupUnauthenticated: {}} {
		add := url.Values{"name": {" " + group + "\t"}, "kind": {"Group"}, "role": {"registry-editor"}}
		sure := mira.isAsked(webPage+"/-/add", add, "Give everybody a role in web?", "gets the role Push and delete")

		forged := url.Values{"name": {group}, "kind": {"Group"}, "role": {"registry-admin"}, "sure": {"1"}}
		forged["asked"] = sure["asked"]
		if status, _, _ := mira.post(webPage+"/-/add", forged); status != http.StatusConflict {
			t.Errorf("the answer also fits another role: status %d", status)
		}
		mira.leads(webPage+"/-/add", sure, webPage)

		raise := url.Values{"member": {memberKey("editor", "Group", group)}, "role": {"registry-admin"}}
		mira.leads(webMembers, mira.isAsked(webMembers, raise, "gets the role Admin"), webPage)
		if !r.can(client, "push", "web/app") {
			t.Errorf("%s has no role after the answers", group)
		}
		mira.leads(webMembers, url.Values{"remove": {memberKey("admin", "Group", group)}}, webPage)
	}
}

func TestNoOtherSpellingOrFormReachesEverybody(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root, joe := r.visitor(r.admin.User, r.admin.Password), r.user("joe")
	for _, group := range []string{auth.GroupAuthenticated, auth.GroupUnauthenticated} {
		for _, name := range []string{group, strings.ToUpper(group), strings.Replace(group, ":", ": ", 1), group + ",x"} {
			for _, kind := range []string{"User", "Group", "group", "Token"} {
				root.post(webPage+"/-/add", url.Values{"name": {name}, "kind": {kind}, "role": {"registry-editor"}})
			}
			token := url.Values{"name": {name}, "role": {"registry-editor"}, "on": {"web"}, "days": {"30"}}
			root.post("/console/robots/-/new", token)
			root.post("/console/tokens/-/new", token)
			root.post("/console/accounts/-/new", url.Values{"name": {name}, "admin": {"on"}})
		}
		root.post("/console/accounts/-/edit", url.Values{"name": {"admin"}, "add": {group}})
		root.post("/console/quotas/change", url.Values{"do": {"apply"}, "document": {
			"{apiVersion: skerry.dev/v1, kind: RoleBinding, metadata: {name: x}, " +
				"spec: {role: registry-editor, group: '" + group + "', repositories: web}}",
		}})
	}
	root.post("/console/images/-/new", url.Values{"team": {"web"}, "name": {"app"}})

	if r.can(login{}, "pull", "web/app") || r.can(joe, "pull", "web/app") {
		t.Errorf("the roles are %s", r.grants())
	}
}

func TestPrivateEndsExactlyTheRolesForEverybodyThatItsPageHasShown(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	mira := r.account("mira", "registry-admin")
	r.grant("registry-viewer", meta.SubjectGroup, auth.GroupUnauthenticated, "webs/app")
	before := r.state()
	private := formSample{"teams/web", "teams/web/-/access", []string{"access", "private"}}
	for _, g := range []api.Grant{
		{Role: "registry-viewer", Subject: auth.GroupUnauthenticated, On: "web/shop"},
		{Role: "registry-viewer", Subject: auth.GroupUnauthenticated, On: "web/blog"},
		{Role: "registry-editor", Subject: auth.GroupUnauthenticated, On: "web/base/*"},
		{Role: "system:image-pruner", Subject: auth.GroupAuthenticated, On: "web"},
	} {
		_, old := mira.open(private)
		r.grant(g.Role, meta.SubjectGroup, g.Subject, g.On)
		opened := r.state()
		if wantText(t, mira.leads(webAccess, old, webPage), "nothing was changed"); r.state() != opened {
			t.Errorf("Private has acted without showing %s", g.Target())
		}
	}

	_, form := mira.open(private)
	wantText(t, mira.leads(webAccess, form, webPage), "Only members may pull from web now.", "lost the role Delete on web")
	if r.state() != before {
		t.Errorf("after Private, the registry has %s", r.state())
	}
}

func TestTheLastAdministratorLeavesOnlyAfterAQuestion(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	mira, ann := r.account("mira", "registry-admin"), r.account("ann", "registry-viewer")
	r.token(r.admin, "web/ci")
	r.grant("registry-admin", meta.SubjectToken, "web/ci", "web") // a token cannot grant roles
	const question = "Remove the last administrator of web?"
	mira.isAsked(webMembers, url.Values{"member": {memberKey("admin", "User", "mira")}, "role": {"registry-editor"}},
		question, "mira loses the role Admin.")

	handOver := url.Values{
		"member": {memberKey("admin", "User", "mira"), memberKey("viewer", "User", "ann")},
		"role":   {"registry-viewer", "registry-admin"},
	}
	wantText(t, mira.leads(webMembers, handOver, webPage), "Changed the role of ann, mira.")

	leave := url.Values{"remove": {memberKey("admin", "User", "ann")}}
	page := ann.leads(webMembers, ann.isAsked(webMembers, leave, question), "/console/teams/")
	wantText(t, page, "ann no longer has the role Admin on web.")
}

func TestALowerRoleSaysThatTheHigherOneRemains(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	r.account("joe", "registry-editor")
	add := func(role string) string {
		return root.leads(webPage+"/-/add", url.Values{"name": {"joe"}, "kind": {"User"}, "role": {role}}, webPage)
	}

	page := add("registry-viewer")
	if wantText(t, page, "joe keeps the role Push and delete on web."); strings.Contains(page, "has the role Pull") {
		t.Errorf("the page says that the role is lower now:\n%s", content(page))
	}
	if page := add("registry-admin"); strings.Contains(page, "keeps the role") {
		t.Errorf("a higher role gets a warning:\n%s", content(page))
	}

	lower := url.Values{"member": {memberKey("editor", "User", "joe")}, "role": {"registry-viewer"}}
	wantText(t, root.leads(webMembers, lower, webPage), "joe keeps the role Admin on web.")
}

func TestAMemberSeesHerEmptyNamespace(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	ann, joe := r.account("ann", "registry-editor"), r.account("joe", "")
	for path, want := range map[string]string{
		"/console/": `href="` + webPage + `"`, "/console/teams/": `href="` + webPage + `"`, webPage: "New repository",
		"/console/images/": "New repository", "/console/images/-/new": `<option value="web"`,
	} {
		_, page := ann.get(path)
		wantText(t, page, want)
	}
	if status, _ := joe.get(webPage); status != http.StatusNotFound {
		t.Errorf("a stranger gets the status %d", status)
	}
}

func TestOnlyARealChangeOfARoleIsRecorded(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.account("mira", "registry-admin")
	mira := r.client(login{meta.SubjectUser, "mira", secret})
	g := api.Grant{Role: "registry-viewer", Kind: meta.SubjectGroup, Subject: "dev", On: "web"}
	r.must(mira.Grant(t.Context(), g))
	r.must(mira.Grant(t.Context(), g))
	r.must(mira.Revoke(t.Context(), g))

	page, err := r.admin.Activities(t.Context(), api.ActivityQuery{})
	r.must(err)
	recorded := map[string]int{}
	for _, a := range page.Items {
		if a.Edit != nil && a.Edit.Object == g.Target() {
			recorded[a.Edit.Change]++
		}
	}
	if recorded[api.ResultCreated] != 1 || recorded[api.ResultDeleted] != 1 {
		t.Errorf("the changes are %v", recorded)
	}
}
