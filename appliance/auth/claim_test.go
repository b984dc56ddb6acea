package auth_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

type object = map[string]any

func TestASessionKeepsTheRolesOf200Groups(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.ES256)
	w := newWorld(t, func(c *auth.Config) {
		c.OIDC = auth.Issuers{i.verifier(auth.OIDCConfig{Audience: "skerry", Name: "entra"})}
	})
	var groups []string
	for n := range 201 {
		groups = append(groups, fmt.Sprintf("%08d-7f3a-4c1e-9b52-0d6e8a41c9f7", n))
	}
	grant := func(n int) {
		w.grant("registry-viewer", meta.SubjectGroup, "oidc/entra:"+groups[n], fmt.Sprint("team", n))
	}
	grant(200) // the user is not in this group
	token := i.sign(w.now(), "one", object{"sub": strings.Repeat("a", 200), "groups": groups[:200]})
	granted := 0
	for _, roles := range []int{1, 40, 200} {
		for ; granted < roles; granted++ {
			grant(granted)
		}
		in, _, err := w.Resume(request(""), w.signIn("", token))
		w.must(err)
		terminal, _, err := w.TerminalToken(in)
		w.must(err)
		for _, who := range []*auth.Principal{w.in(w.Authenticate(in)), w.in(w.login("any", terminal))} {
			for n := range groups {
				if err := who.Allow(t.Context(), auth.Pull, fmt.Sprint("team", n, "/app")); (err == nil) != (n < roles) {
					t.Fatalf("with %d roles, the repository of group %d: %v", roles, n, err)
				}
			}
		}
	}
	few := w.signIn("", i.sign(w.now(), "one", object{"groups": "later"}))
	w.grant("registry-viewer", meta.SubjectGroup, "oidc/entra:later", "later")
	w.wants(w.in(w.resumed(few)), auth.Pull, "later/app", nil)
}

func TestClaimsCanBeNested(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.ES256)
	token := i.sign(time.Unix(1_800_000_000, 0), "one", object{
		"realm_access": object{"roles": []string{"realm"}}, "resource_access": object{"a.b": object{"roles": "client"}},
		"https://example.org/groups": "url", "x.y": "flat", "x": object{"y": "nested"},
		"kubernetes.io": object{"namespace": "ci", "serviceaccount": object{"name": "builder"}},
	})
	for claim, want := range map[string]string{
		"realm_access.roles": "realm", "resource_access.a.b.roles": "client", "https://example.org/groups": "url",
		"x.y": "flat", "realm_access.none": "", "sub.x": "",
	} {
		w := i.trusting(false, func(c *auth.OIDCConfig) {
			c.GroupsClaim, c.UsernameClaim, c.UsernamePrefix = claim, "kubernetes.io.serviceaccount.name", "-"
			c.RequiredClaims = map[string][]string{"kubernetes.io.namespace": {"ci"}}
		})
		w.must(i.trusted.Fetch(t.Context()))
		if who := w.in(w.bearer(token)); who.Name != "builder" || strings.Join(who.Groups, " ") != want {
			t.Errorf("%s: %s is in %q, want builder in %q", claim, who.Name, who.Groups, want)
		}
	}
}

func TestAGroupOverageIsReported(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.ES256)
	for _, c := range []struct {
		claim  string
		claims object
		want   int
	}{
		{"teams", object{"_claim_names": object{"teams": "src1"}}, 1},
		{"teams", object{"_claim_names": object{"other": "src1"}}, 0},
		{"teams", object{"hasgroups": true}, 0},
		{"groups", object{"_claim_names": object{"groups": "src1"}}, 0}, // the token has its groups
	} {
		w := i.trusting(false, func(cfg *auth.OIDCConfig) { cfg.GroupsClaim = c.claim })
		w.must(i.trusted.Fetch(t.Context()))
		c.claims["_claim_sources"] = object{"src1": object{"endpoint": "https://graph.example/groups"}}
		ctx := outcome.WithWarnings(t.Context())
		w.in(w.Authenticate(request("Bearer " + i.sign(w.now(), "one", c.claims)).WithContext(ctx)))
		all := auth.Issuers{i.trusted}
		if got := all.Overages(w.now()); len(got) != c.want || len(outcome.Warnings(ctx)) != c.want {
			t.Errorf("%v: %v and %q, want %d of each", c.claims, got, outcome.Warnings(ctx), c.want)
		}
		if got := all.Overages(w.now().Add(25 * time.Hour)); got != nil {
			t.Errorf("on the next day: %v", got)
		}
	}
}

func TestDoubtfulRulesAreNamed(t *testing.T) {
	const own = "https://ci.example"
	for _, c := range []struct{ issuer, rule, want string }{
		{own, "ref_protected=true", ""},
		{own, "ref=refs/tags/*", "wildcards"},
		{own, "ref=^v.+$", "regular expressions"},
		{own, `id="4711"`, "quotation"},
		{own, "id='4711'", "quotation"},
		{own, "id==4711", "operator"},
		{own, "id!=4711", "operator"},
		{own, "id=1,2", "repeat"},
		{own, "id=1|2", "repeat"},
		{own, "id=${OWNER}", "variables"},
		{own, "safe=True", "write true"},
		{own, "email=o'neil@example.org", ""},
		{own, "groups=cn=dev,dc=example", ""},
		{own, "sub=auth0|4711", ""},
	} {
		claim, value, _ := strings.Cut(c.rule, "=")
		got := auth.OIDCConfig{Issuer: c.issuer, RequiredClaims: map[string][]string{claim: {value}}}.Doubts()
		named := slices.ContainsFunc(got, func(d auth.Doubt) bool { return strings.Contains(d.Text, c.want) })
		if named != (c.want != "") || len(got) > 1 {
			t.Errorf("%s at %s: %v, want %q", c.rule, c.issuer, got, c.want)
		}
	}
}
