package node_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/rounds"
)

// adminClients are the administrators of a cluster, each with a client for each node.
type adminClients struct {
	t    *testing.T
	urls []string
	over *http.Client
	root *api.Client
}

func newAdminClients(t *testing.T) *adminClients {
	nodes, client, password := startThree(t)
	s := &adminClients{t: t, over: &http.Client{Transport: warningTransport{client.Transport}}}
	for _, n := range nodes {
		s.urls = append(s.urls, "https://"+n.Addr().String())
	}
	s.root = s.client(0, "admin", password)
	return s
}

// warningTransport adds the warnings of a response to the context of its request, as the command does.
type warningTransport struct{ http.RoundTripper }

func (k warningTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := k.RoundTripper.RoundTrip(r)
	if err == nil {
		outcome.Warn(r.Context(), resp.Header.Values(outcome.WarningHeader)...)
	}
	return resp, err
}

func (s *adminClients) client(node int, name, secret string) *api.Client {
	return &api.Client{HTTP: s.over, Base: s.urls[node], User: name, Password: secret}
}

func (s *adminClients) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *adminClients) user(by *api.Client, name string, q api.UserRequest) *api.Client {
	s.t.Helper()
	password, err := by.AddUser(s.t.Context(), name, q)
	s.must(err)
	return s.client(0, name, password)
}

// token creates a token that administers the registry.
func (s *adminClients) token(by *api.Client, name string) *api.Client {
	s.t.Helper()
	secret, err := by.AddToken(s.t.Context(), name, request("cluster-admin", "*"))
	s.must(err)
	return s.client(0, name, secret)
}

// invite creates a join token, and returns its ID.
func (s *adminClients) invite(by *api.Client) string {
	s.t.Helper()
	token, err := by.Invite(s.t.Context(), time.Now().Add(time.Hour))
	s.must(err)
	return strings.Split(token, ".")[1]
}

// siteToken creates a site and its token.
func (s *adminClients) siteToken(by *api.Client, name string) {
	s.t.Helper()
	doc := "apiVersion: skerry.dev/v1\nkind: Site\nmetadata: {name: " + name + "}"
	_, err := by.ApplyObject(s.t.Context(), api.ApplyRequest{Document: doc})
	s.must(err)
	_, err = by.SiteToken(s.t.Context(), api.SiteTokenRequest{Site: name, Actor: "somebody"})
	s.must(err)
}

func (s *adminClients) administers(c *api.Client) bool {
	_, err := c.Users(s.t.Context())
	return err == nil
}

// A revocation takes the permissions of an administrator away, and returns what the registry has said.
type revocation struct {
	request api.UserRequest // of the administrator
	role    api.Grant       // if set, it makes the user an administrator
	leave   func(ctx context.Context, root *api.Client, name string, role api.Grant) ([]string, error)
}

func ways() map[string]revocation {
	edit := func(q api.UserEdit) func(context.Context, *api.Client, string, api.Grant) ([]string, error) {
		return func(ctx context.Context, root *api.Client, name string, _ api.Grant) ([]string, error) {
			e, err := root.EditUser(ctx, name, q)
			return e.Warnings, err
		}
	}
	remove := func(ctx context.Context, root *api.Client, name string, _ api.Grant) ([]string, error) {
		d, err := root.DeleteUser(ctx, name)
		return d.Warnings, err
	}
	revoke := func(ctx context.Context, root *api.Client, _ string, role api.Grant) ([]string, error) {
		ctx = outcome.WithWarnings(ctx)
		err := root.Revoke(ctx, role)
		return outcome.Warnings(ctx), err
	}
	role := func(kind meta.SubjectKind, subject string) api.Grant {
		return api.Grant{Role: "cluster-admin", Kind: kind, Subject: subject, On: "*"}
	}
	flag := api.UserRequest{Admin: true}
	in := func(group string) api.UserRequest { return api.UserRequest{Groups: []string{group}} }
	return map[string]revocation{
		"deleted":   {flag, api.Grant{}, remove},
		"disabled":  {flag, api.Grant{}, edit(api.UserEdit{Disabled: new(true)})},
		"demoted":   {flag, api.Grant{}, edit(api.UserEdit{Admin: new(false)})},
		"ungrouped": {in("a"), role(meta.SubjectGroup, "a"), edit(api.UserEdit{RemoveGroups: []string{"a"}})},
		"revoked":   {api.UserRequest{}, role(meta.SubjectUser, "revoked"), revoke},
		"disbanded": {in("b"), role(meta.SubjectGroup, "b"), revoke},
	}
}

func TestEachCredentialOfADepartedAdministratorIsRevokedOrNamed(t *testing.T) {
	faketime.Parallel(t)
	s, ctx := newAdminClients(t), t.Context()
	s.token(s.root, "innocent")
	s.siteToken(s.root, "innocent-ship")
	kept := []string{s.invite(s.root)}
	for name, w := range ways() {
		ann := s.user(s.root, name, w.request)
		if w.role.Role != "" {
			s.must(s.root.Grant(ctx, w.role))
		}
		laptop := s.token(ann, name+"/laptop")
		phone, ci := s.token(laptop, name+"/phone"), s.token(ann, "ci-"+name)
		s.token(s.token(laptop, "child-"+name), "grandchild-"+name)
		s.token(s.token(ann, "gone-"+name), "orphan-"+name)
		s.must(ann.DeleteToken(ctx, "gone-"+name))
		s.token(s.root, name+"/given")
		s.user(ann, "friend-"+name, api.UserRequest{})
		s.must(laptop.Grant(ctx, api.Grant{Role: "cluster-admin", Kind: meta.SubjectUser, Subject: "x-" + name, On: "*"}))
		s.invite(ann)
		s.invite(phone)
		kept = append(kept, s.invite(ci))
		s.siteToken(ann, "ship-"+name)

		lines, err := w.leave(ctx, s.root, name, w.role)
		s.must(err)
		said := strings.Join(lines, "\n")
		if s.administers(ann) || s.administers(laptop) || s.administers(phone) || !s.administers(ci) {
			t.Errorf("%s: the password and the personal tokens must end, and the shared token must work", name)
		}
		for _, want := range []string{
			" ci-", " child-", " grandchild-", " orphan-", " friend-", " x-", "site tokens for: ship-",
		} {
			if !strings.Contains(said, want+name) {
				t.Errorf("%s: %q is not named in:\n%s", name, want+name, said)
			}
		}
		if !strings.Contains(said, kept[len(kept)-1]) || !strings.Contains(said, name+"/given") ||
			strings.Contains(said, "innocent") || strings.Contains(said, "laptop") {
			t.Errorf("%s: the wrong credentials are named:\n%s", name, said)
		}
		left, err := s.root.Invitations(ctx)
		if len(left) != len(kept) || slices.ContainsFunc(left, func(i api.Invitation) bool {
			return !slices.Contains(kept, i.ID)
		}) {
			t.Errorf("%s: the join tokens are %v (%v), want %v", name, left, err, kept)
		}
		s.must(s.root.DeleteToken(ctx, "orphan-"+name))
	}
	warned := outcome.WithWarnings(ctx)
	s.must(s.root.DeleteToken(warned, "child-deleted"))
	if said := fmt.Sprint(outcome.Warnings(warned)); !strings.Contains(said, "grandchild-deleted") {
		t.Errorf("the deletion of a token says: %s", said)
	}
}

// together calls f for two nodes at the same time, and returns the errors.
func (s *adminClients) together(f func(node int, root *api.Client) error) (errs [2]error) {
	var running sync.WaitGroup
	for node := range errs {
		running.Go(func() { errs[node] = f(node, s.client(node+1, s.root.User, s.root.Password)) })
	}
	running.Wait()
	return errs
}

func TestEditsThroughTwoNodesAreAtomic(t *testing.T) {
	faketime.Parallel(t)
	s, ctx := newAdminClients(t), t.Context()
	s.user(s.root, "ann", api.UserRequest{Admin: true})
	s.root = s.token(s.root, "root")
	settle(t)
	edit := func(c *api.Client, name string, q api.UserEdit) error {
		_, err := c.EditUser(ctx, name, q)
		return err
	}
	for round := range rounds.Of(8, 50) {
		group := fmt.Sprint("g", round)
		changes := []api.UserEdit{{Disabled: new(true)}, {AddGroups: []string{group}}}
		errs := s.together(func(node int, root *api.Client) error { return edit(root, "ann", changes[node]) })
		s.must(errs[0])
		s.must(errs[1])
		// Both edits were kept if the first changes something, and the second finds the group.
		if e, err := s.root.EditUser(ctx, "ann", api.UserEdit{Disabled: new(false)}); err != nil || !e.Changed {
			t.Fatalf("round %d: --disable was lost (%v)", round, err)
		}
		s.must(edit(s.root, "ann", api.UserEdit{RemoveGroups: []string{group}}))

		admins := []string{"admin", "ann"}
		errs = s.together(func(node int, root *api.Client) error { return edit(root, admins[node], changes[0]) })
		if (errs[0] == nil) == (errs[1] == nil) || !strings.Contains(fmt.Sprint(errs), "last administrator") {
			t.Fatalf("round %d: the last two administrators were disabled with %v, want one refusal", round, errs)
		}
		for _, name := range admins {
			s.must(edit(s.root, name, api.UserEdit{Disabled: new(false)}))
		}
	}
}
