package access

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/access/directory"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// invitations are join tokens by their ID, with their creator.
type invitations map[string]string

func (all invitations) Invitations(context.Context) (list []api.Invitation, _ error) {
	for id, actor := range all {
		list = append(list, api.Invitation{ID: id, Actor: actor})
	}
	return list, nil
}

func (all invitations) RevokeInvitation(_ context.Context, id, _ string) error {
	delete(all, id)
	return nil
}

// departureWorld returns a registry with the administrators admin and ann. ann has made the join token j.
func departureWorld(t *testing.T) (accountOperator, invitations) {
	_, start := activityWorld(t)
	a, joins := start("one"), invitations{"j": "ann"}
	a.Cluster.Clock = cluster.NewClock(time.Now)
	a.Audit.log = a.Log
	a.JoinTokens = func() JoinTokens { return joins }
	a.SiteTokens = func() ([]api.UnusedSiteToken, error) { return []api.UnusedSiteToken{{Site: "old-ship"}}, nil }
	var errs [4]error
	a.Directories, errs[0] = directory.Open(directory.Config{Meta: a.Meta, Log: a.Log, Now: time.Now, Machine: time.Now})
	a.Authority, errs[1] = auth.New(auth.Config{Source: a.Meta.DB, Key: make([]byte, signingKeyBytes)})
	errs[2] = a.Meta.PutAccount(t.Context(), meta.Account{Name: "admin", Secret: "x$1", Admin: true})
	errs[3] = a.Meta.PutAccount(t.Context(), meta.Account{Name: "ann", Secret: "x$1", Admin: true})
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	return accountOperator{a}, joins
}

func wantNamed(t *testing.T, sentences []string, err error, names ...string) {
	t.Helper()
	for _, name := range names {
		if err != nil || !strings.Contains(strings.Join(sentences, "\n"), name) {
			t.Errorf("%s is not named in %q (%v)", name, sentences, err)
		}
	}
}

func TestCredentialsOfEarlierVersionsAreRevokedOrNamed(t *testing.T) {
	o, _ := departureWorld(t)
	if err := o.access.Meta.CreateToken(t.Context(), meta.Token{Name: "ann/old", Actor: "ann"}, nil); err != nil {
		t.Fatal(err)
	}
	edited, err := o.EditUser(t.Context(), "ann", api.UserEdit{Disabled: new(true)}, "admin")
	wantNamed(t, edited.Warnings, err, "ann/old", "old-ship", "backups")
	deleted, err := o.DeleteUser(t.Context(), "ann", "admin")
	wantNamed(t, deleted.Revoked, err, "ann/old")
	if left, err := o.Tokens(t.Context()); len(left) > 0 || err != nil {
		t.Errorf("tokens: %v, %v", left, err)
	}
}

func TestAListThatCannotBeReadIsNotEmpty(t *testing.T) {
	o, joins := departureWorld(t)
	sites := o.access.SiteTokens
	o.access.SiteTokens = func() ([]api.UnusedSiteToken, error) { return nil, meta.ErrCorrupt }
	if _, err := o.DeleteUser(t.Context(), "ann", "admin"); !strings.Contains(fmt.Sprint(err), "user edit ann --disable") {
		t.Errorf("the deletion says: %v", err)
	}
	o.access.SiteTokens = sites
	if _, err := o.EditUser(t.Context(), "ann", api.UserEdit{Disabled: new(true)}, "admin"); err != nil || len(joins) > 0 {
		t.Errorf("after the advice, the join tokens are %v (%v)", joins, err)
	}
}

func TestAUserWhoStillAdministersKeepsJoinTokens(t *testing.T) {
	o, joins := departureWorld(t)
	role := api.Grant{Role: "cluster-admin", Kind: meta.SubjectUser, Subject: "ann", On: "*"}
	if err := o.Grant(t.Context(), role, "admin"); err != nil {
		t.Fatal(err)
	}
	edited, err := o.EditUser(t.Context(), "ann", api.UserEdit{Admin: new(false)}, "admin")
	wantNamed(t, edited.Warnings, err, "still administers", "admit nodes: j.")
	if err := o.Revoke(t.Context(), role, "admin"); err != nil || len(joins) > 0 {
		t.Errorf("without the role, the join tokens are %v (%v)", joins, err)
	}
}

func TestASuspensionByADirectoryRevokesJoinTokens(t *testing.T) {
	o, joins := departureWorld(t)
	ann := meta.Account{Name: "ann", Secret: auth.Member{Directory: "corp", Stopped: "disabled"}.Secret(), Admin: true}
	if err := o.access.Meta.PutAccount(t.Context(), ann); err != nil {
		t.Fatal(err)
	}
	o.demotedByDirectory(t.Context(), "system:ldap:corp", ann)
	if len(joins) > 0 {
		t.Errorf("the join tokens are %v", joins)
	}
	if _, err := o.DeleteUser(t.Context(), "admin", "local"); !errors.Is(err, api.ErrConflict) {
		t.Errorf("only a suspended administrator would be left: %v", err)
	}
}

func TestWarningsThatAreLeftOutAreMentioned(t *testing.T) {
	var all credentialList
	for n := range 500 {
		all = append(all, credential{name: fmt.Sprint("token-", n)})
	}
	sentences, ctx := all.describe("ann"), outcome.WithWarnings(t.Context())
	wantNamed(t, sentences, nil, "token-0,", "token-499.")
	warn(ctx, sentences)
	wantNamed(t, outcome.Warnings(ctx), nil, "More credentials remain")
}

func TestAdministratorsThatAUserMadeAreNamed(t *testing.T) {
	o, _ := departureWorld(t)
	ctx := t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(nil, o.Grant(ctx, api.Grant{Role: "cluster-admin", Kind: meta.SubjectGroup, Subject: "ops", On: "*"}, "admin"))
	for _, name := range []string{"flagged", "grouped", "plain", "former"} {
		must(o.AddUser(ctx, name, api.UserRequest{}, "admin"))
	}
	for _, name := range []string{"enabled", "other"} {
		must(o.AddUser(ctx, name, api.UserRequest{Admin: true}, "admin"))
	}
	must(o.EditUser(ctx, "enabled", api.UserEdit{Disabled: new(true)}, "admin"))
	for name, q := range map[string]api.UserEdit{
		"flagged": {Admin: new(true)}, "grouped": {AddGroups: []string{"ops"}}, "enabled": {Disabled: new(false)},
		"plain": {AddGroups: []string{"dev"}}, "other": {AddGroups: []string{"dev"}}, "former": {Admin: new(true)},
	} {
		must(o.EditUser(ctx, name, q, "ann"))
	}
	must(o.EditUser(ctx, "former", api.UserEdit{Admin: new(false)}, "admin"))
	must(o.AddUser(ctx, "created", api.UserRequest{Admin: true}, "ann"))
	must(nil, o.forgetAuthor(ctx, authorKind, "created")) // as after a change of the own password

	edited, err := o.EditUser(ctx, "ann", api.UserEdit{Disabled: new(true)}, "admin")
	wantNamed(t, edited.Warnings, err, "ann made these users administrators: created, enabled, flagged, grouped. ")
}

func TestANewSecretNamesWhatTheOldOneCreated(t *testing.T) {
	o, joins := departureWorld(t)
	joins["of-ci"] = auth.TokenActor("ci")
	if err := o.access.Meta.CreateToken(t.Context(), meta.Token{Name: "ci", Secret: "old"}, nil); err != nil {
		t.Fatal(err)
	}
	ctx := outcome.WithWarnings(t.Context())
	_, err := o.RenewToken(ctx, "ci", "admin")
	wantNamed(t, outcome.Warnings(ctx), err, "admit nodes: of-ci.")

	for _, want := range []int{1, 0} { // the second time, the secret stays
		ctx = outcome.WithWarnings(t.Context())
		was, err := o.access.Meta.Tokens()
		if err == nil {
			err = Declared{o}.PutToken(ctx, was[0], meta.Token{Name: "ci", Secret: "declared"}, nil)
		}
		if got := outcome.Warnings(ctx); err != nil || len(got) != want {
			t.Errorf("a declared secret gives the warnings %q (%v), want %d", got, err, want)
		}
	}

	o.access.SiteTokens = func() ([]api.UnusedSiteToken, error) { return nil, meta.ErrCorrupt }
	secret, err := o.RenewToken(ctx, "ci", "admin")
	if wantNamed(t, outcome.Warnings(ctx), err, "may remain"); secret == "" {
		t.Error("the new secret is lost")
	}
}

func TestTheDeletionOfADirectoryRevokesOrNames(t *testing.T) {
	o, joins := departureWorld(t)
	joins["k"] = "bob"
	ctx, store := outcome.WithWarnings(t.Context()), o.access.Meta
	if err := errors.Join(
		store.PutAccount(ctx, meta.Account{Name: "ann", Secret: auth.Member{Directory: "corp"}.Secret()}),
		store.PutAccount(ctx, meta.Account{Name: "bob", Secret: auth.Member{Directory: "lab"}.Secret()}),
		store.CreateToken(ctx, meta.Token{Name: "ci", Actor: "ann"}, nil),
		o.access.ObjectDeleted(ctx, resource.WebhookKind, "lab", "admin"),
	); err != nil {
		t.Fatal(err)
	}
	err := o.access.ObjectDeleted(ctx, resource.LDAPKind, "corp", "admin")
	wantNamed(t, outcome.Warnings(ctx), err, "Revoked join tokens: j.", "permissions: ci.")
	if len(joins) != 1 || joins["k"] == "" {
		t.Errorf("the join tokens are %v, want only k", joins)
	}
}

func TestAdviceQuotesTheNameOfAUser(t *testing.T) {
	o, _ := departureWorld(t)
	o.access.SiteTokens = func() ([]api.UnusedSiteToken, error) { return nil, meta.ErrCorrupt }
	for name, want := range map[string]string{"o'brien": `'o'\''brien'`, "a;b": `'a;b'`} {
		_, err := o.withdraw(t.Context(), departedUser{name: name}, "admin")
		if !strings.Contains(fmt.Sprint(err), "user edit "+want+" --disable") {
			t.Errorf("the departure of %s says: %v", name, err)
		}
	}
}

func TestTheNameOfADeletedUserStaysDisabled(t *testing.T) {
	member := auth.Member{Directory: "corp"}.Secret()
	disabled := []string{auth.GroupDisabled}
	for how, c := range map[string]struct {
		account         meta.Account
		clientCA        string
		marked, stays   bool
		warnsOfNewLogin bool
	}{
		"no other login":     {account: meta.Account{Secret: "x$1", Groups: disabled}},
		"client CA":          {account: meta.Account{Secret: "x$1", Groups: disabled}, clientCA: "ca.crt", stays: true},
		"directory":          {account: meta.Account{Secret: member, Groups: disabled}, stays: true},
		"disabled as a name": {account: meta.Account{Secret: member}, marked: true, stays: true},
		"enabled, client CA": {account: meta.Account{Secret: "x$1"}, clientCA: "ca.crt", warnsOfNewLogin: true},
		"enabled, directory": {account: meta.Account{Secret: member}, warnsOfNewLogin: true},
	} {
		t.Run(how, func(t *testing.T) {
			w, ctx := newSessionWorld(t, 0), t.Context()
			o := w.anyNode()
			o.access.Settings.ClientCA, c.account.Name = c.clientCA, "eve"
			w.must(w.store.PutAccount(ctx, c.account))
			if c.marked {
				w.must(w.store.DisableName(ctx, "eve", "admin"))
			}

			deleted, err := o.DeleteUser(ctx, "eve", "admin")
			w.must(err)
			stays, err := o.access.Authority.Marked("eve")
			w.must(err)
			warns := strings.Contains(fmt.Sprint(deleted.Warnings), "can still log in")
			if stays != c.stays || warns != c.warnsOfNewLogin || strings.Contains(fmt.Sprint(deleted), "--enable") != stays {
				t.Errorf("the name is disabled: %t, and the deletion says %q", stays, deleted)
			}
			if !stays {
				return
			}

			// A file can restore the disabled user, but gives the name to nobody else.
			_, err = Declared{o}.PutUser(ctx, meta.Account{}, meta.Account{Name: "eve", Secret: "x$2"}, "admin")
			if !errors.Is(err, api.ErrInvalid) {
				t.Errorf("a new user gets the name: %v", err)
			}
			restored := meta.Account{Name: "eve", Secret: "x$1", Groups: disabled}
			_, err = Declared{o}.PutUser(ctx, meta.Account{}, restored, "admin")
			w.must(err)
		})
	}
}
