package access

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/access/directory"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// An unsteady log loses its leader after each entry: once before the next entry, and once after it, but before the
// answer.
type unsteady struct {
	*metatest.Log
	calls int
	after func()
}

func (u *unsteady) Propose(ctx context.Context, command []byte) (result []byte, err error) {
	u.calls++
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if u.calls != 2 {
		result, err = u.Log.Propose(ctx, command)
	}
	u.after()
	if u.calls == 2 || u.calls == 3 {
		return nil, errors.New("there is no leader")
	}
	return result, err
}

// renewalWorld returns a node with the token ci, which has the given number of roles.
func renewalWorld(t *testing.T, roles int) (*metatest.Log, *Control) {
	t.Helper()
	log, start := activityWorld(t)
	a := start("one")
	a.Cluster.Clock = cluster.NewClock(time.Now)
	directories, err := directory.Open(directory.Config{Meta: a.Meta, Log: a.Log, Now: time.Now, Machine: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	a.Directories = directories
	a.JoinTokens = func() JoinTokens { return invitations{} }
	a.SiteTokens = func() ([]api.UnusedSiteToken, error) { return nil, nil }
	if err := a.Meta.CreateToken(t.Context(), meta.Token{Name: "ci", Secret: "old"}, nil); err != nil {
		t.Fatal(err)
	}
	for i := range roles {
		b := meta.Binding{Role: "registry-viewer", Kind: meta.SubjectToken, Subject: "ci", On: fmt.Sprint("team", i)}
		if err := a.Meta.Grant(t.Context(), b, "admin"); err != nil {
			t.Fatal(err)
		}
	}
	return log, a
}

// checkRenewed fails the test unless the token has a new secret and the given number of roles.
func checkRenewed(t *testing.T, a *Control, secret string, roles int) {
	t.Helper()
	all, err := a.Meta.Access()
	if err != nil || len(all.Tokens) != 1 || len(all.Bindings) != roles {
		t.Fatalf("there are %d tokens and %d roles (%v), want 1 and %d", len(all.Tokens), len(all.Bindings), err, roles)
	}
	if hash := all.Tokens[0].Secret; hash == "old" || secret == "" {
		t.Errorf("the secret is %q, and its hash is %q", secret, hash)
	}
}

func TestARenewalKeepsMoreRolesThanOneCommandHolds(t *testing.T) {
	const roles = rolesAtOnce + 2
	_, a := renewalWorld(t, roles)
	secret, err := accountOperator{a}.RenewToken(t.Context(), "ci", "admin")
	if err != nil {
		t.Fatal(err)
	}
	checkRenewed(t, a, secret, roles)
}

func TestARobotSurvivesItsNewSecret(t *testing.T) {
	log, a := renewalWorld(t, 1)
	ctx, leave := context.WithCancel(t.Context())
	u := &unsteady{Log: log, after: leave} // the client goes away, too
	a.Meta = meta.NewStore(log.DB, u, meta.StoreConfig{Now: time.Now})
	secret, err := accountOperator{a}.RenewToken(ctx, "ci", "admin")
	if err != nil {
		t.Fatal(err)
	}
	checkRenewed(t, a, secret, 1)
}

func TestARenewedTokenKeepsItsOwner(t *testing.T) {
	o, _ := departureWorld(t)
	old := meta.Token{Name: "ann/ci", Secret: auth.Owned("old", "ann")}
	if err := o.access.Meta.CreateToken(t.Context(), old, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := o.RenewToken(t.Context(), "ann/ci", "ann"); err != nil {
		t.Fatal(err)
	}
	all, err := o.access.Meta.Access()
	if err != nil || len(all.Tokens) != 1 || auth.OwnerOf(all.Tokens[0]) != "ann" {
		t.Errorf("tokens %+v (%v), want one that belongs to ann", all.Tokens, err)
	}
}

func TestARenewalGivesAUserNoFurtherPermission(t *testing.T) {
	for role, want := range map[string]error{"registry-editor": nil, "cluster-admin": api.ErrForbidden} {
		o, _ := departureWorld(t)
		ctx, store := t.Context(), o.access.Meta
		password, hash := auth.NewSecret()
		err := errors.Join(
			store.PutAccount(ctx, meta.Account{Name: "bob", Secret: hash}),
			store.Grant(ctx, meta.Binding{Role: "registry-admin", Kind: meta.SubjectUser, Subject: "bob", On: "team"}, ""),
			store.CreateToken(ctx, meta.Token{Name: "team/ci", Secret: "old"}, nil),
			store.Grant(ctx, meta.Binding{Role: role, Kind: meta.SubjectToken, Subject: "team/ci", On: "team"}, ""),
		)
		if err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.SetBasicAuth("bob", password)
		bob, err := o.access.Authority.Authenticate(r)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := (userOperator{o, bob}).RenewToken(ctx, "team/ci", "bob"); !errors.Is(err, want) {
			t.Errorf("the team's administrator renews a robot with %s: %v, want %v", role, err, want)
		}
	}
}
