package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestADisabledUserLosesAllAccessUntilEnabled(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root, session := r.visitor(r.admin.User, r.admin.Password), r.account("ann", "registry-admin")
	ann := login{meta.SubjectUser, "ann", secret}
	laptop := r.token(r.client(ann), "ann/laptop")
	r.token(r.client(ann), "web/ci")
	const edit, list = "/console/accounts/-/edit", "/console/accounts/"
	wantAccess := func(want bool) {
		t.Helper()
		if own, token := r.can(ann, "pull", "web/app"), r.can(laptop, "pull", "web/app"); own != want || token != want {
			t.Errorf("the password works: %t, the token works: %t, want %t", own, token, want)
		}
	}
	wantAccess(true)
	stale := root.form(edit+"?name=ann", "add", "dev, ops team")
	page := root.leads(edit, root.form(edit+"?name=ann", "disabled", "true", "admin", "true"), list)
	wantText(t, page, "keep their permissions: web/ci.")
	wantText(t, root.leads(edit, stale, list), "local, disabled", ">dev, ops team<")
	wantAccess(false)
	if status, _ := session.get("/console/tokens/"); status == http.StatusOK {
		t.Error("the session still works")
	}
	for field, value := range map[string]string{"disabled": "true", "admin": ""} {
		_, page, _ = root.post(edit, root.form(edit+"?name=admin", field, value))
		wantText(t, page, "is the last administrator")
	}
	if _, err := r.admin.DeleteUser(t.Context(), "admin"); err == nil {
		t.Fatal("only a disabled administrator is left")
	}
	wantText(t, root.leads(edit, root.form(edit+"?name=ann", "disabled", "", "remove", "dev"), list), ">ops team<")
	wantAccess(true)
	if status, _ := session.get("/console/tokens/"); status == http.StatusOK {
		t.Error("the old session works again")
	}
	if status, _ := r.visitor("ann", secret).get("/console/tokens/"); status != http.StatusOK {
		t.Errorf("a new session gets the status %d", status)
	}
}

func TestANewSecretWarnsOfWhatTheOldOneCreated(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	made, err := r.admin.AddToken(t.Context(), "ci", api.TokenRequest{Role: "cluster-admin", On: []string{"*"}})
	r.must(err)
	r.token(r.client(login{meta.SubjectToken, "ci", made}), "child")
	root := r.visitor(r.admin.User, r.admin.Password)
	_, page, _ := root.post("/console/robots/-/secret", url.Values{"name": {"ci"}})
	wantText(t, page, "has a new secret", "keep their permissions: child.")
}

func TestActivityNamesTheObjects(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.apply("RetentionPolicy", "{name: wipe-prod}", "{}")
	r.must(r.admin.DeleteObject(t.Context(), api.ObjectName{Kind: "RetentionPolicy", Name: "wipe-prod"}))
	r.must(r.admin.ChangeTagRules(t.Context(), func([]meta.TagRule) ([]meta.TagRule, error) {
		return []meta.TagRule{{Repositories: "web/*", Tags: "v*"}}, nil
	}))
	r.grant("registry-viewer", meta.SubjectGroup, "dev", "web")
	if _, err := r.admin.EditUser(t.Context(), "absent", api.UserEdit{Admin: new(true)}); err == nil {
		t.Error("an absent user was changed")
	}
	_, page := r.visitor(r.admin.User, r.admin.Password).get("/console/activity/")
	wantText(t, strings.Join(strings.Fields(markup.ReplaceAllString(page, " ")), " "),
		"Created retentionpolicy/wipe-prod", "Deleted retentionpolicy/wipe-prod", "protect web/*:v*",
		"group/dev: registry-viewer on web", "user/absent: admin=true Failed")
}

func TestNewPasswordsNeedTheMinimumLength(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t, func(c *appliance.Config) { c.MinPasswordLength = 4 })
	_, created := r.admin.AddUser(t.Context(), "ann", api.UserRequest{Password: "äöü"})
	_, changed := r.admin.SetPassword(t.Context(), "admin", api.PasswordRequest{Password: "abc"})
	for _, err := range []error{created, changed} {
		if err == nil || !strings.Contains(err.Error(), "at least 4 characters") {
			t.Errorf("a short password: %v", err)
		}
	}
	_, err := r.admin.AddUser(t.Context(), "ann", api.UserRequest{Password: "abcd"})
	r.must(err)
}

func TestTheConsoleNamesEachCredentialThatRemains(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	r.account("ann", "registry-admin")
	var names []string
	for n := range 20 {
		names = append(names, fmt.Sprintf("web/%060d", n))
		r.token(r.client(login{meta.SubjectUser, "ann", secret}), names[n])
	}
	const remove = "/console/accounts/-/delete"
	_, page, _ := root.post(remove, url.Values{"name": {"ann"}, "typed": {"ann"}})
	wantText(t, page, append(names, "was deleted")...)
}

func TestTheConsoleDisablesAUserWithoutAnAccount(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	const disable, edit, list = "/console/accounts/-/disable", "/console/accounts/-/edit", "/console/accounts/"
	_, page, _ := root.post(disable, url.Values{"user": {"node-7"}})
	wantText(t, page, "does not know this name")
	wantText(t, root.leads(disable, url.Values{"user": {"node-7"}, "external": {"on"}}, list), "no account, disabled")
	page = root.leads(edit, root.form(edit+"?name=node-7", "disabled", ""), list)
	if strings.Contains(page, "no account,") {
		t.Error("the name is still disabled")
	}
}
