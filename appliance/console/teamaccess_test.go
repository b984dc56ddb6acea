package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

func wantNoText(t *testing.T, page string, all ...string) {
	t.Helper()
	for _, text := range all {
		if strings.Contains(page, text) {
			t.Errorf("%q is in\n%s", text, content(page))
		}
	}
}

func wantDenied(t *testing.T, err error) {
	t.Helper()
	if text := fmt.Sprint(err); !strings.Contains(text, "registry's administrators") {
		t.Errorf("the error does not say who has the right: %s", text)
	}
}

// allowedBy returns the actions that a list gives to a login.
func allowedBy(list []api.Access, l login) (verbs []string) {
	for _, a := range list {
		isMember := l.kind == meta.SubjectUser && slices.Contains(a.Members, api.GroupMember{Name: l.name})
		if a.Kind == l.kind && a.Subject == l.name || isMember {
			verbs = append(verbs, a.Allows...)
		}
	}
	return verbs
}

func TestTheListOfAccessAgreesWithRealRequests(t *testing.T) {
	t.Parallel()
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	page := r.account("mira", "registry-admin")
	mira := r.client(login{name: "mira", password: secret})
	logins := map[string]login{"admin": {meta.SubjectUser, "admin", r.admin.Password}}
	for name := range strings.FieldsSeq("boss direct wide member leaver narrow outsider") {
		logins[name] = r.user(name)
	}
	r.grant("registry-editor", meta.SubjectUser, "direct", "web")
	r.grant("system:image-pusher", meta.SubjectUser, "wide", "*/shop")
	r.grant("registry-editor", meta.SubjectUser, "wide", "finance")
	r.grant("registry-viewer", meta.SubjectGroup, "dev", "w*")
	r.grant("registry-editor", meta.SubjectUser, "narrow", "web")
	r.grant("registry-editor", meta.SubjectUser, "outsider", "web/other")
	r.grant("registry-viewer", meta.SubjectUser, "ghost", "web/shop")
	r.grant("registry-monitoring", meta.SubjectUser, "outsider", "*")
	for name, q := range map[string]api.UserEdit{
		"boss": {Admin: new(true)}, "member": {AddGroups: []string{"dev", "finance"}}, "leaver": {AddGroups: []string{"dev"}},
	} {
		_, err := r.admin.EditUser(r.Context(), name, q)
		r.must(err)
	}
	logins["ci"] = r.token(r.admin, "ci")
	for _, owner := range []string{"direct", "narrow", "leaver"} {
		logins[owner+"/laptop"] = r.token(r.client(logins[owner]), owner+"/laptop")
		r.grant("registry-editor", meta.SubjectToken, owner+"/laptop", "web")
	}
	r.must(r.admin.Revoke(r.Context(), api.Grant{Role: "registry-editor", Kind: "User", Subject: "narrow", On: "web"}))
	r.grant("system:image-pusher", meta.SubjectUser, "narrow", "web/shop")
	_, err := r.admin.EditUser(r.Context(), "leaver", api.UserEdit{Disabled: new(true)})
	r.must(err)

	for _, reader := range []*api.Client{r.admin, mira} {
		list, err := reader.Access(r.Context(), "web/shop")
		r.must(err)
		for name, l := range logins {
			for _, verb := range []string{"pull", "push", "delete"} {
				if listed := slices.Contains(allowedBy(list, l), verb); listed != r.can(l, verb, "web/shop") {
					t.Errorf("%s reads that %s may %s: %t, but a request disagrees", reader.User, name, verb, listed)
				}
			}
		}
		if reader == mira {
			wantNoText(t, fmt.Sprint(list), "finance", "outsider")
		}
	}

	_, text := page.get("/console/images/web/shop")
	wantText(t, text, "Who has access", "boss", "*/shop", "<bdi>member</bdi>", "<bdi>leaver</bdi> (disabled)",
		"(unknown)", "(personal token of direct)", "(disabled, personal token of leaver)")
	wantNoText(t, text, "finance", "outsider")

	// A member learns nothing about the others.
	_, text = r.visitor("direct", logins["direct"].password).get("/console/images/web/shop")
	list, err := r.client(logins["direct"]).Access(r.Context(), "web/shop")
	r.must(err)
	wantNoText(t, text+fmt.Sprint(list), "Who has access", "boss", "leaver", "ghost")
}

func TestATeamsTokenWithARoleElsewhereStaysListed(t *testing.T) {
	t.Parallel()
	r := startRegistry(t)
	page := r.account("mira", "registry-admin")
	mira := r.client(login{name: "mira", password: secret})
	r.token(mira, "web/ci")
	r.token(mira, "web/own")
	r.token(r.admin, "deploy")
	r.grant("registry-viewer", meta.SubjectToken, "web/ci", "finance")

	tokens, err := mira.Tokens(r.Context())
	r.must(err)
	if len(tokens) != 2 || tokens[0].Rights != (api.TokenRights{Grant: true}) || !tokens[1].Rights.Delete {
		t.Errorf("the tokens are %+v", tokens)
	}
	grants, err := mira.Grants(r.Context())
	r.must(err)
	_, text := page.get("/console/robots/")
	wantText(t, text, "web/ci", "roles in other namespaces", "Delete web/own", "New secret for web/own", "1 more token")
	wantNoText(t, text+fmt.Sprint(tokens, grants), "finance", "Delete web/ci", "New secret for web/ci")

	for _, name := range []string{"web/ci", "deploy"} {
		_, err = mira.RenewToken(r.Context(), name)
		wantDenied(t, err)
		wantDenied(t, mira.DeleteToken(r.Context(), name))
	}
	pusher := api.Grant{Role: "system:image-pusher", Kind: meta.SubjectToken, Subject: "web/ci", On: "web"}
	r.must(mira.Grant(r.Context(), pusher))
	pusher.Subject = "deploy"
	wantDenied(t, mira.Grant(r.Context(), pusher))
}

func TestMembersSavesAllRowsOrNone(t *testing.T) {
	t.Parallel()
	r := startRegistry(t)
	mira := r.account("mira", "registry-admin")
	r.token(r.admin, "deploy")
	r.grant("registry-editor", meta.SubjectGroup, "dev", "web")
	r.grant("registry-admin", meta.SubjectUser, "zoe", "web")
	r.grant("registry-admin", meta.SubjectUser, "zack", "web") // so that no question comes first
	dev, deploy := memberKey("editor", "Group", "dev"), memberKey("viewer", "Token", "deploy")
	zoe := memberKey("admin", "User", "zoe")

	_, text := mira.get(webPage)
	wantText(t, text, "Remove deploy", "Role of dev", `value="system:image-pusher"`)
	wantNoText(t, text, "Role of deploy")

	before := r.grants()
	for _, last := range [][2]string{{deploy, "registry-editor"}, {zoe, "no-such-role"}, {zoe, "cluster-admin"}} {
		rows := url.Values{"member": {dev, last[0]}, "role": {"registry-viewer", last[1]}}
		wantText(t, mira.leads(webMembers, rows, webPage), "Nothing was changed.")
		if r.grants() != before {
			t.Errorf("with the row %s, the roles become %s", last, r.grants())
		}
	}

	yes := mira.isAsked(webMembers, url.Values{"remove": {deploy}}, "You cannot undo this.")
	mira.leads(webMembers, yes, webPage)

	// Her own row comes first, and takes her right to change the others.
	rows := url.Values{"member": {memberKey("admin", "User", "mira"), zoe}}
	rows["role"] = []string{"system:image-pusher", "registry-viewer"}
	if status, text, _ := mira.post(webMembers, rows); status != http.StatusSeeOther {
		t.Errorf("status %d: %s", status, content(text))
	}
	wantText(t, r.grants(), "system:image-pusher mira", "viewer zoe")
	wantNoText(t, r.grants(), "admin mira", "admin zoe", "deploy")
}

func TestATeamsAdministratorSeesWhoHasChangedItsAccess(t *testing.T) {
	t.Parallel()
	r := startRegistry(t)
	r.account("mira", "registry-admin")
	r.account("joe", "registry-editor")
	seenBy := func(name string) (all []string) {
		page, err := r.client(login{name: name, password: secret}).Activities(r.Context(), api.ActivityQuery{})
		r.must(err)
		for _, a := range page.Items {
			all = append(all, fmt.Sprintf("%+v %+v", a, a.Edit))
		}
		return all
	}
	apply := func(kind, name, spec string) error {
		doc := "apiVersion: skerry.dev/v1\nkind: " + kind + "\nmetadata: {name: " + name + "}\nspec: " + spec
		_, err := r.admin.ApplyObject(r.Context(), api.ApplyRequest{Document: doc})
		return err
	}

	for _, team := range []string{"web", "finance"} {
		role := api.Grant{Role: "registry-viewer", Kind: "Group", Subject: strings.Repeat("g", 255), On: team + "/shop"}
		token := api.TokenRequest{Role: "registry-viewer", On: []string{team, "finance"}}
		for _, change := range []func() error{
			func() error { return r.admin.Grant(r.Context(), role) },
			func() error { return r.admin.Revoke(r.Context(), role) },
			func() error { _, err := r.admin.AddToken(r.Context(), team+"/ci", token); return err },
			func() error { _, err := r.admin.RenewToken(r.Context(), team+"/ci"); return err },
			func() error { return r.admin.DeleteToken(r.Context(), team+"/ci") },
			func() error { return r.admin.SetTeam(r.Context(), api.Team{Name: team, Title: "Title"}) },
			func() error { return apply("ResourceQuota", team, "{namespace: "+team+", hard: {storage: 1Gi}}") },
			func() error { return apply("ResourceQuota", team, "{namespace: "+team+", hard: {storage: 2Gi}}") },
			func() error {
				return r.admin.DeleteObject(r.Context(), api.ObjectName{Kind: "ResourceQuota", Name: team})
			},
		} {
			before := len(seenBy("mira"))
			r.must(change())
			if all := seenBy("mira"); (len(all) == before+1) != (team == "web") {
				t.Errorf("after a change of %s, mira sees %d activities instead of %d", team, len(all), before)
			}
		}
	}
	wantNoText(t, fmt.Sprint(seenBy("mira")), "finance", "127.0.0.1")
	if all := seenBy("joe"); len(all) > 0 {
		t.Errorf("a member sees %q", all)
	}
}
