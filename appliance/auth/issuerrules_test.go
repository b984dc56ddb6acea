package auth_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

func TestStrangersGetNoRolesOfAuthenticatedUsers(t *testing.T) {
	const github, gitlab = "https://token.actions.githubusercontent.com", "https://gitlab.com/"
	for _, c := range []struct {
		issuer, rule string
		stranger     bool
	}{
		{"https://GitLab.com", "", true},
		{gitlab, "ref_protected=true", true},
		{gitlab, "groups=a", true},
		{gitlab, "project_path=a/b", false},
		{github, "actor=ann", true},
		{github, "job_workflow_ref=a/b/.github/workflows/c.yml@refs/heads/main", true},
		{github, "sub=repo:a/b:ref:refs/heads/main", false},
		{github + "/enterprise", "ref=refs/heads/main", false},
		{"https://agent.buildkite.com", "pipeline_slug=app", true},
		{"https://agent.buildkite.com", "organization_slug=a", false},
		{"https://accounts.google.com", "email_verified=true", true},
		{"https://accounts.google.com", "hd=example.org", false},
		{"https://gitlab.example", "", false},
	} {
		t.Run(c.issuer+" "+c.rule, func(t *testing.T) {
			cfg := auth.OIDCConfig{Issuer: c.issuer, Audience: "skerry", UsernamePrefix: "oidc/ci:"}
			if claim, value, ok := strings.Cut(c.rule, "="); ok {
				cfg.Name, cfg.RequiredClaims = "ci", map[string][]string{claim: {value}}
			}
			o, err := auth.NewOIDC(cfg) // never runs, so it sends no request
			w := newWorld(t, func(c *auth.Config) { c.OIDC = auth.Issuers{o} })
			w.must(err)
			w.grant("registry-viewer", meta.SubjectGroup, auth.GroupAuthenticated, "shared")
			w.grant("registry-viewer", meta.SubjectGroup, auth.GroupUnauthenticated, "public")
			w.grant("registry-viewer", meta.SubjectGroup, "oidc/ci:dev", "group")
			w.grant("registry-viewer", meta.SubjectUser, "oidc/ci:job", "own")

			var shared error
			if c.stranger {
				shared = auth.ErrDenied
			}
			signed := w.signed(map[string]any{"use": "session", "sub": "oidc/ci:job", "groups": []string{"oidc/ci:dev"}})
			for _, who := range []*auth.Principal{w.in(w.UserOf(o, "oidc/ci:job", "oidc/ci:dev")), w.in(w.bearer(signed))} {
				w.wants(who, auth.Pull, "shared/app", shared)
				for _, repo := range []string{"public/app", "group/app", "own/app"} {
					w.wants(who, auth.Pull, repo, nil)
				}
			}
		})
	}
}

// signed returns a token of this registry for an OIDC user, as release 1.11 signs it.
func (w *world) signed(claims map[string]any) string {
	w.t.Helper()
	claims["iss"], claims["aud"], claims["kind"], claims["method"] = "skerry", host, "User", "oidc"
	claims["iat"], claims["exp"] = w.now().Unix(), w.now().Add(time.Minute).Unix()
	token, err := w.Sign(claims)
	w.must(err)
	return token
}

func TestAnEmailWithoutADomainNamesNoLocalUser(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.ES256)
	w := newWorld(t, func(c *auth.Config) {
		c.OIDC = auth.Issuers{
			i.verifier(auth.OIDCConfig{Audience: "skerry", UsernameClaim: "email"}),
			i.verifier(auth.OIDCConfig{Audience: "web", UsernameClaim: "email", Name: "firm"}),
		}
	})
	w.in(w.bearer(i.sign(w.now(), "one", nil)))
	w.out(w.bearer(i.sign(w.now(), "one", map[string]any{"email": "ann"})))
	w.in(w.bearer(i.sign(w.now(), "one", map[string]any{"email": "ann", "aud": "web"}))) // the name has a prefix
}

func TestEachLoginEndsWithItsIssuer(t *testing.T) {
	i, other := newIssuer(t), newIssuer(t)
	i.rotate("one", jose.ES256)
	other.rotate("one", jose.ES256)
	firm := auth.OIDCConfig{Audience: "skerry", Name: "firm", UsernameClaim: "email"}
	for how, remaining := range map[string]auth.Issuers{
		"removed":                  nil,
		"another one has its name": {other.verifier(firm)},
		"another one has any name": {other.verifier(auth.OIDCConfig{Audience: "skerry", UsernamePrefix: "-"})},
	} {
		t.Run(how, func(t *testing.T) {
			w := newWorld(t, func(c *auth.Config) { c.OIDC = auth.Issuers{i.verifier(firm)} })
			session := w.signIn("", i.sign(w.now(), "one", nil))
			r, _, err := w.Resume(request(""), session)
			w.must(err)
			terminal, _, err := w.TerminalToken(r)
			w.must(err)
			oc, _, err := w.SessionToken(r)
			w.must(err)
			tokens := []string{terminal, oc, w.token("Bearer "+terminal, scoped()).Token}
			if remaining == nil {
				tokens = append(tokens, w.signed(map[string]any{"use": "session", "sub": "oidc/firm:ann@example.org"}))
			}

			w.restart()
			w.in(w.resumed(session))
			for _, token := range tokens {
				w.in(w.bearer(token))
			}

			w.cfg.OIDC = remaining
			w.restart()
			w.out(w.resumed(session))
			for _, token := range tokens {
				w.out(w.bearer(token))
			}
		})
	}
}

func TestAnAccessTokenEndsWithItsEpochAndReadsNoRecord(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.ES256)
	w := newWorld(t, func(c *auth.Config) {
		c.OIDC = auth.Issuers{i.verifier(auth.OIDCConfig{Audience: "skerry", UsernamePrefix: "-"})}
	})
	records := w.withRecords()
	logins := []string{basic("ann", w.made("ann")), "Bearer " + i.sign(w.now(), "one", nil)}
	for _, login := range logins {
		old := w.token(login, scoped()).Token
		w.in(w.bearer(old))
		w.must(w.EndSessions(t.Context(), "ann"))
		w.out(w.bearer(old))

		records.reads = 0
		fresh := w.token(login, scoped())
		w.in(w.bearer(fresh.Token))
		if fresh.status != http.StatusOK || records.reads > 0 {
			t.Errorf("a new login has the status %d, and reads %d records", fresh.status, records.reads)
		}
	}

	// A node of release 1.11 signs no epoch.
	old := w.signed(map[string]any{"use": "access", "sub": "ann"})
	w.pass(1500 * time.Millisecond)
	w.must(w.EndSessions(t.Context(), "ann"))
	w.out(w.bearer(old))
	w.in(w.bearer(w.signed(map[string]any{"use": "access", "sub": "ann"})))
}
