package node_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// account makes an account with roles, "role on pattern" each, and returns its client.
func (n *node) account(name string, grants ...string) *api.Client {
	n.t.Helper()
	password, err := n.client().AddUser(n.t.Context(), name, api.UserRequest{})
	if err != nil {
		n.t.Fatal(err)
	}
	for _, g := range grants {
		n.grant(meta.SubjectUser, name, g)
	}
	return &api.Client{HTTP: http.DefaultClient, Base: n.url, User: name, Password: password}
}

func request(role string, on ...string) api.TokenRequest {
	return api.TokenRequest{Expires: time.Now().Add(time.Hour), Role: role, On: on}
}

func TestATokenNeverHasMoreThanItsOwner(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	ctx := t.Context()
	for _, repo := range []string{"team/app", "team/web", "ops/base", "shared/app"} {
		n.push(repo, "v1", []byte(repo))
	}
	n.grant(meta.SubjectGroup, "system:authenticated", "registry-viewer on shared")
	ann := n.account("ann", "registry-editor on team")
	n.account("bob", "registry-editor on team")
	n.robot("ci")

	// What ann does not have, and names that are not hers, are refused.
	for name, q := range map[string]api.TokenRequest{
		"ann/a": request("registry-viewer", "ops"), "ann/b": request("registry-viewer", "team", "*"),
		"ann/c": request("registry-viewer", "team*"), "ann/d": request("registry-admin", "team"),
		"ann/e": request("cluster-admin", "team"), "ann/f": request("registry-viewer", "*/app"),
		"ci": request("registry-viewer", "team"), "new": request("registry-viewer", "team"),
		"bob/x": request("registry-viewer", "team"), "team/x": request("registry-viewer", "team"),
	} {
		_, err := ann.AddToken(ctx, name, q)
		wantStatus(t, 403, err)
	}
	_, err := ann.AddToken(ctx, "ann/g", request(""))
	wantStatus(t, 400, err)
	_, err = ann.AddToken(ctx, "ann/g", request("nothing", "team"))
	wantStatus(t, 400, err)

	pull, err := ann.AddToken(ctx, "ann/pull", request("registry-viewer", "team/app"))
	wantStatus(t, 200, err)
	push, err := ann.AddToken(ctx, "ann/push", request("registry-editor", "team"))
	wantStatus(t, 200, err)
	n.wantAs(200, pull, "GET", "/v2/team/app/manifests/v1", nil)
	n.wantAs(403, pull, "GET", "/v2/team/web/manifests/v1", nil)
	n.wantAs(403, pull, "GET", "/v2/shared/app/manifests/v1", nil) // ann may, the token may not
	n.wantAs(403, pull, "DELETE", "/v2/team/app/manifests/v1", nil)
	n.wantAs(403, pull, "GET", "/apis/skerry.dev/v1/tokens", nil) // a token makes no tokens

	// An administrator cannot give a token more than its owner has.
	n.grant(meta.SubjectToken, "ann/push", "cluster-admin on *")
	n.wantAs(403, push, "GET", "/v2/ops/base/manifests/v1", nil)
	n.wantAs(403, push, "GET", "/apis/skerry.dev/v1/status", nil)

	// The owner loses a permission, and the token loses it at once, also for tickets that were issued before.
	ticket := n.token(push, "repository:team/app:pull,push,delete")
	n.wantAs(200, ticket, "GET", "/v2/team/app/manifests/v1", nil)
	n.grant(meta.SubjectUser, "ann", "registry-viewer on team")
	wantStatus(t, 200, n.client().Revoke(ctx, api.Grant{
		Role: "registry-editor", Kind: meta.SubjectUser, Subject: "ann", On: "team",
	}))
	n.wantAs(200, push, "GET", "/v2/team/web/manifests/v1", nil)
	n.wantAs(403, push, "DELETE", "/v2/team/web/manifests/v1", nil)
	n.wantAs(403, ticket, "DELETE", "/v2/team/app/manifests/v1", nil)

	// The account goes, and its tokens go with it. Its next owner does not get them.
	_, err = n.client().DeleteUser(ctx, "ann")
	wantStatus(t, 200, err)
	n.wantAs(401, push, "GET", "/v2/team/web/manifests/v1", nil)
	n.wantAs(401, ticket, "GET", "/v2/team/app/manifests/v1", nil)
	n.account("ann", "registry-editor on team")
	n.wantAs(401, push, "GET", "/v2/team/web/manifests/v1", nil)
	if tokens, err := n.client().Tokens(ctx); err != nil || len(tokens) != 1 || tokens[0].Name != "ci" {
		t.Errorf("%+v, %v", tokens, err)
	}
}

func TestUsersChangeOnlyTheirOwnPasswords(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	ctx := t.Context()
	ann, bob := n.account("ann", "registry-editor on team"), n.account("bob")
	secret, err := ann.AddToken(ctx, "ann/ci", request("registry-editor", "team"))
	wantStatus(t, 200, err)
	ci := &api.Client{HTTP: http.DefaultClient, Base: n.url, User: "ann/ci", Password: secret}
	for _, other := range []*api.Client{bob, ci} {
		_, err = other.SetPassword(ctx, "ann", api.PasswordRequest{Password: "stolen password"})
		wantStatus(t, 403, err)
	}
	_, err = ann.SetPassword(ctx, "admin", api.PasswordRequest{})
	wantStatus(t, 403, err)

	made, err := ann.SetPassword(ctx, "ann", api.PasswordRequest{})
	wantStatus(t, 200, err)
	_, err = ann.Tokens(ctx)
	wantStatus(t, 401, err)
	ann.Password = made
	_, err = ann.Tokens(ctx)
	wantStatus(t, 200, err)
}

func TestAnAdministratorOfANamespaceStaysInIt(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	ctx := t.Context()
	n.push("a/app", "v1", []byte("a"))
	n.push("b/app", "v1", []byte("b"))
	ann := n.account("ann", "registry-admin on a")
	bob := n.account("bob", "registry-admin on b")
	eve := n.account("eve", "registry-editor on a")
	n.robot("a/wide", "registry-viewer on a", "registry-viewer on b") // of the administrators of both
	_, err := bob.AddToken(ctx, "bob/own", request("registry-viewer", "b"))
	wantStatus(t, 200, err)

	grant := func(role string, kind meta.SubjectKind, subject, on string) api.Grant {
		return api.Grant{Role: role, Kind: kind, Subject: subject, On: on}
	}
	wantStatus(t, 200, ann.Grant(ctx, grant("registry-viewer", meta.SubjectUser, "carl", "a")))
	wantStatus(t, 200, ann.Grant(ctx, grant("registry-admin", meta.SubjectGroup, "leads", "a/app")))
	for _, g := range []api.Grant{
		grant("registry-viewer", meta.SubjectUser, "ann", "b"), grant("registry-viewer", meta.SubjectUser, "ann", "*"),
		grant("registry-viewer", meta.SubjectUser, "ann", "a*"), grant("registry-viewer", meta.SubjectUser, "ann", "?"),
		grant("registry-viewer", meta.SubjectUser, "ann", "*/app"), grant("cluster-admin", meta.SubjectUser, "ann", "a"),
	} {
		wantStatus(t, 403, ann.Grant(ctx, g))
		wantStatus(t, 403, ann.Revoke(ctx, g))
	}
	wantStatus(t, 403, eve.Grant(ctx, grant("registry-viewer", meta.SubjectUser, "carl", "a")))
	wantStatus(t, 403, ann.Revoke(ctx, grant("registry-admin", meta.SubjectUser, "bob", "b")))
	// Tokens of others do not exist, whether they do or not.
	for _, name := range []string{"bob/own", "nobody"} {
		wantStatus(t, 404, ann.Grant(ctx, grant("registry-viewer", meta.SubjectToken, name, "a")))
		wantStatus(t, 404, ann.DeleteToken(ctx, name))
	}
	wantStatus(t, 403, ann.DeleteToken(ctx, "a/wide"))

	secret, err := ann.AddToken(ctx, "a/ci", request("registry-editor", "a"))
	wantStatus(t, 200, err)
	n.wantAs(200, secret, "GET", "/v2/a/app/manifests/v1", nil)
	n.wantAs(403, secret, "GET", "/v2/b/app/manifests/v1", nil)
	for name, on := range map[string]string{"a/x": "b", "b/x": "a", "ci": "a", "*/x": "a"} {
		_, err := ann.AddToken(ctx, name, request("registry-viewer", on))
		wantStatus(t, 403, err)
	}
	_, err = ann.Users(ctx)
	wantStatus(t, 403, err)

	// The lists have no foreign name.
	tokens, err := ann.Tokens(ctx)
	wantStatus(t, 200, err)
	if len(tokens) != 2 || tokens[0].Name != "a/ci" || len(tokens[1].Roles) != 1 {
		t.Errorf("ann sees %+v", tokens)
	}
	grants, err := ann.Grants(ctx)
	wantStatus(t, 200, err)
	if len(grants) != 6 || slices.ContainsFunc(grants, func(g api.Grant) bool {
		return g.On == "b" || strings.HasPrefix(g.Subject, "bob")
	}) {
		t.Errorf("ann sees %+v", grants)
	}
	grants, err = eve.Grants(ctx)
	if err != nil || len(grants) != 1 || grants[0].Subject != "eve" || grants[0].Actor != "" {
		t.Errorf("eve sees %+v, %v", grants, err)
	}

	// Without the role, ann administers nothing. The robot is the team's, and stays.
	wantStatus(t, 200, n.client().Revoke(ctx, grant("registry-admin", meta.SubjectUser, "ann", "a")))
	wantStatus(t, 403, ann.Grant(ctx, grant("registry-viewer", meta.SubjectUser, "carl", "a")))
	wantStatus(t, 404, ann.DeleteToken(ctx, "a/ci"))
	n.wantAs(200, secret, "GET", "/v2/a/app/manifests/v1", nil)
}
