package auth_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// verifier returns a verifier for i that already has the keys.
func (i *issuer) verifier(cfg auth.OIDCConfig) *auth.OIDC {
	i.t.Helper()
	cfg.Issuer, cfg.GroupsClaim, cfg.Client = i.URL, "groups", i.Client()
	o, err := auth.NewOIDC(cfg)
	if err == nil {
		err = o.Fetch(i.t.Context())
	}
	if err != nil {
		i.t.Fatal(err)
	}
	return o
}

func TestNoIssuerSpeaksForAnother(t *testing.T) {
	people, ci := newIssuer(t), newIssuer(t)
	people.rotate("one", jose.ES256)
	ci.rotate("one", jose.ES256)
	w := newWorld(t, func(c *auth.Config) {
		c.OIDC = auth.Issuers{
			people.verifier(auth.OIDCConfig{Audience: "skerry", UsernamePrefix: "-"}),
			ci.verifier(auth.OIDCConfig{Audience: "skerry", Name: "ci"}),
			ci.verifier(auth.OIDCConfig{Audience: "web", Name: "staff", Console: true}),
		}
	})
	for _, c := range []struct {
		by               *issuer
		audience, prefix string
	}{{people, "skerry", ""}, {ci, "skerry", "oidc/ci:"}, {ci, "web", "oidc/staff:"}} {
		who := w.in(w.login("any", c.by.sign(w.now(), "one", map[string]any{"aud": c.audience, "groups": "dev"})))
		if who.Name != c.prefix+"ann" || !slices.Equal(who.Groups, []string{c.prefix + "dev"}) {
			t.Errorf("got %s in %q, want the prefix %q", who.Name, who.Groups, c.prefix)
		}
	}
	w.out(w.bearer(ci.sign(w.now(), "one", map[string]any{"aud": "other"})))
	w.out(w.bearer(people.sign(w.now(), "one", map[string]any{"iss": ci.URL})))
	w.out(w.bearer(people.sign(w.now(), "one", map[string]any{"sub": "oidc/ci:ann"})))
	who := w.in(w.bearer(people.sign(w.now(), "one", map[string]any{"groups": []string{"oidc/ci:dev", "oidc:dev"}})))
	if !slices.Equal(who.Groups, []string{"oidc:dev"}) {
		t.Errorf("the issuer without a name gives the groups %q", who.Groups)
	}

	if all := w.SignInServers(); len(all) != 2 || all[0].Key != "oidc" || all[1].Key != "oidc/staff" {
		t.Errorf("the console offers %v", all)
	}
	if _, _, err := w.BeginSignIn(t.Context(), "oidc/ci", "", ""); !errors.Is(err, meta.ErrNotFound) {
		t.Errorf("a sign-in at an issuer that is not for the console: %v", err)
	}
}

func TestATokenNeedsEachRequiredClaim(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.ES256)
	o := i.verifier(auth.OIDCConfig{
		Audience: "skerry", Name: "ci", RequiredClaims: map[string][]string{"owner": {"7", "12345678"}, "safe": {"true"}},
	})
	w := newWorld(t, func(c *auth.Config) { c.OIDC = auth.Issuers{o} })
	for _, owner := range []any{"7", 12345678, []string{"1", "7"}} {
		w.in(w.bearer(i.sign(w.now(), "one", map[string]any{"owner": owner, "safe": true})))
		w.out(w.bearer(i.sign(w.now(), "one", map[string]any{"owner": owner})))
	}
	for _, owner := range []any{"77", "", nil, []string{}, map[string]string{"7": "7"}} {
		w.out(w.bearer(i.sign(w.now(), "one", map[string]any{"owner": owner, "safe": "true"})))
	}
	if _, err := w.bearer(i.sign(w.now(), "one", nil)); err == nil || strings.Contains(err.Error(), "12345678") {
		t.Errorf("a stranger gets: %v", err)
	}
}

func TestAnIssuerIsReportedUntilItRespondsAgain(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.ES256)
	all := auth.Issuers{i.verifier(auth.OIDCConfig{Audience: "skerry"})}
	for _, away := range []bool{true, false} {
		i.setAway(away)
		err := all[0].Fetch(t.Context())
		if why, reported := all.Failures()[i.URL]; reported != away {
			t.Errorf("after a fetch with the error %v, the failure is %q", err, why)
		}
	}
}
