package auth_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// A company is a fake directory called corp, with the user dev1. Only one goroutine may use it.
type company struct {
	w        *world
	names    []string
	member   auth.Member
	password string
	refusal  error // for other passwords
	stale    bool  // logins must be checked again
	asked    int
}

func (c *company) Names() []string { return c.names }

func (c *company) Login(_ context.Context, name, password string) (auth.Accepted, error) {
	c.asked++
	if auth.BareName(name) != "dev1" || password != c.password {
		return auth.Accepted{}, c.refusal
	}
	return auth.Accepted{Account: "dev1", Binding: c.member.Binding(), Holds: func() bool { return !c.stale }}, nil
}

// store changes the account dev1.
func (c *company) store(change func(*auth.Member)) {
	change(&c.member)
	c.w.must(c.w.store.PutAccount(context.Background(),
		meta.Account{Name: "dev1", Secret: c.member.Secret(), Groups: []string{"corp:Registry Editors"}}))
}

func withCompany(t testing.TB, change ...func(*auth.Config)) (*world, *company) {
	t.Helper()
	c := &company{
		names: []string{"corp"}, member: auth.Member{Directory: "corp", ID: "01", Nonce: "n"}, password: "right",
		refusal: &auth.Refusal{},
	}
	c.w = newWorld(t, append(change, func(cfg *auth.Config) { cfg.Directories = c })...)
	c.store(func(*auth.Member) {})
	c.w.grant("registry-editor", meta.SubjectGroup, "corp:Registry Editors", "team")
	return c.w, c
}

func withCertificate(name string, groups ...string) *http.Request {
	r := request("")
	leaf := &x509.Certificate{Subject: pkix.Name{CommonName: name, Organization: groups}}
	r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{leaf}}}
	return r
}

// waysIn returns a function that lists the ways with which dev1 still gets in.
func waysIn(w *world) func() string {
	issued := w.token(basic("dev1", "right"), url.Values{"offline_token": {"true"}})
	session, _, err := w.SessionToken(request(basic("dev1", "right")))
	w.must(err)
	terminal, _, err := w.TerminalToken(withCertificate("dev1"))
	w.must(err)
	own, hash := auth.NewToken()
	w.must(w.store.CreateToken(w.t.Context(), meta.Token{Name: "dev1/laptop", Secret: auth.Owned(hash, "dev1")}, nil))
	ofOwn := w.token("Bearer "+own, nil)
	return func() string {
		var in []string
		for way, r := range map[string]*http.Request{
			"password": request(basic("dev1", "right")), "access": request("Bearer " + issued.Token),
			"session": request("Bearer " + session), "own": request("Bearer " + own), "ofOwn": request("Bearer " + ofOwn.Token),
			"certificate": withCertificate("dev1"), "terminal": request("Bearer " + terminal),
		} {
			if _, err := w.Authenticate(r); err == nil {
				in = append(in, way)
			}
		}
		if w.post(url.Values{"grant_type": {"refresh_token"}, "refresh_token": {issued.RefreshToken}}).Token != "" {
			in = append(in, "refresh")
		}
		slices.Sort(in)
		return strings.Join(in, " ")
	}
}

func TestEachWayInFollowsTheDirectory(t *testing.T) {
	t.Parallel()
	w, c := withCompany(t)
	open := waysIn(w)
	const all = "access certificate ofOwn own password refresh session terminal"
	for _, step := range []struct {
		name, want string
		do         func()
	}{
		{"at first", all, func() {}},
		{"disabled", "", func() { c.store(func(m *auth.Member) { m.Stopped = "disabled" }) }},
		{"restored", all, func() { c.store(func(m *auth.Member) { m.Stopped = "" }) }},
		{"directory deleted", "", func() { c.names = nil }},
		{"directory back", all, func() { c.names = []string{"corp"} }},
		{"new password", "certificate ofOwn own terminal", func() {
			c.password = "new"
			c.store(func(m *auth.Member) { m.Changed = "later" })
		}},
		{"new account", "certificate ofOwn own terminal", func() {
			c.store(func(m *auth.Member) { m.Changed, m.Nonce = "", "other" })
		}},
	} {
		step.do()
		if got := open(); got != step.want {
			t.Errorf("%s: in by %q, want %q", step.name, got, step.want)
		}
	}
}

func TestOnlyADirectoryGivesItsGroups(t *testing.T) {
	t.Parallel()
	w, c := withCompany(t)
	c.names = []string{"corp", "other"}
	w.grant("registry-editor", meta.SubjectGroup, "Registry Editors", "local")
	w.grant("registry-editor", meta.SubjectGroup, "CORP:dev", "dev")
	groups := []string{"corp:Registry Editors", "CORP:dev"}
	local := w.made("ann", func(a *meta.Account) { a.Groups = groups })
	w.made("bob", func(a *meta.Account) { a.Groups, a.Secret = groups, auth.Member{Directory: "other"}.Secret() })
	for _, r := range []*http.Request{
		request(basic("ann", local)), withCertificate("eve", groups...), withCertificate("bob"),
	} {
		p := w.in(w.Authenticate(r))
		w.wants(p, auth.Pull, "team/app", auth.ErrDenied)
		w.wants(p, auth.Pull, "dev/app", auth.ErrDenied)
	}
	w.wants(w.in(w.Authenticate(withCertificate("dev1", "CORP:dev"))), auth.Pull, "dev/app", auth.ErrDenied)
	dev1 := w.in(w.login(`CORP\Dev1`, "right"))
	w.wants(dev1, auth.Push, "team/app", nil)
	w.wants(dev1, auth.Pull, "local/app", auth.ErrDenied)
}

func TestGroupsMayHaveSpacesBetweenWords(t *testing.T) {
	t.Parallel()
	for name, valid := range map[string]bool{"Our Editors": true, " a": false, "a ": false, "a\tb": false, "": false} {
		binding := meta.Binding{Role: "registry-editor", Kind: meta.SubjectGroup, Subject: name, On: "team"}
		if (auth.CheckGroup(name) == nil) != valid || (auth.CheckBinding(binding) == nil) != valid {
			t.Errorf("%q: want valid=%t", name, valid)
		}
	}
}

func TestLocalAccountsComeFirstInAnyLetterCase(t *testing.T) {
	t.Parallel()
	w, c := withCompany(t)
	w.in(w.login("dev1", "right"))
	w.in(w.login("dev1@corp", "right"))
	ops, upper, twin := w.made("ops"), w.made("Ops"), w.made("DEV1")
	asked := c.asked
	w.out(w.login("dev1", "right"))
	w.out(w.login("ops", upper))
	w.out(w.login("OPS", "right"))
	if c.asked != asked {
		t.Error("the directory got the password for a local account")
	}
	w.out(w.login("dev1@corp", "right"))
	for _, l := range [][3]string{{"ops", ops, "ops"}, {"Ops", upper, "Ops"}, {"Dev1", twin, "DEV1"}} {
		if got := w.in(w.login(l[0], l[1])).Name; got != l[2] {
			t.Errorf("%s is %s, want %s", l[0], got, l[2])
		}
	}
}

func TestAPasswordOfADirectoryLeavesNoMark(t *testing.T) {
	t.Parallel()
	w, c := withCompany(t)
	for range 3 {
		w.in(w.login("dev1", "right"))
	}
	if marks := w.Proofs(); len(marks) > 0 || c.asked != 1 {
		t.Errorf("%d bytes of marks, asked %d times; want 0 and 1", len(marks), c.asked)
	}
}

// Each of these answers tells a guesser that a password is not the remembered one.
func TestGuessesAtARememberedLoginAreLimited(t *testing.T) {
	t.Parallel()
	for _, refusal := range []error{
		&auth.Refusal{}, &auth.LimitError{Reason: "too many"}, &auth.UnavailableError{Err: errors.New("away")},
	} {
		w, c := withCompany(t)
		w.in(w.login("dev1", "right"))
		c.refusal, c.asked = refusal, 0
		guess := func(name, password string) error {
			r := request(basic(name, password))
			r.RemoteAddr = "198.51.100.1:1"
			_, err := w.Authenticate(r)
			return err
		}
		for i := range 40 {
			_ = guess([]string{"dev1", "Dev1"}[i%2], fmt.Sprint("guess", i))
		}
		if err := guess("dev1", "right"); c.asked > 20 || !errors.As(err, new(*auth.LimitError)) {
			t.Errorf("%T: %d guesses were checked, and the right one got %v", refusal, c.asked, err)
		}
		for i := range 40 { // the owner's address is over the limit, too
			_, _ = w.login("dev1", fmt.Sprint("typo", i))
		}
		c.stale = true
		w.in(w.login("dev1", "right"))
	}
}

func TestAClusterNeverGetsAPasswordOfADirectory(t *testing.T) {
	t.Parallel()
	n := &neighbour{}
	w, c := withCompany(t, func(c *auth.Config) { n.now, c.Kubernetes = c.Now, n })
	c.password = "sha256~ is my password"
	w.in(w.login("dev1", c.password))
	w.out(w.login("newcomer", c.password))
	for _, name := range []string{"dev1", `CORP\Dev1`, "dev1@corp.example"} {
		w.out(w.login(name, "kubeconfig-u"+strings.Repeat("x", 70)))
	}
	if len(n.shown) > 0 {
		t.Errorf("the cluster got %q", n.shown)
	}
	if p := w.in(w.login("dev1", tokenOf(strings.Repeat("x", 43)))); p.Method != auth.MethodKubernetes {
		t.Errorf("a token of OpenShift counts as %s", p.Method)
	}
}

func TestAnOIDCIssuerGivesGroupsWithSpacesButNoneOfADirectory(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	i.rotate("one", jose.RS256)
	w := i.trusting(true)
	w.cfg.Directories = &company{names: []string{"corp"}}
	w.restart()
	w.grant("registry-editor", meta.SubjectGroup, "Registry Editors", "team")
	w.grant("registry-editor", meta.SubjectGroup, "corp:dev", "dev")
	p := w.in(w.login("ann", i.sign(w.now(), "one", map[string]any{"groups": []string{"Registry Editors", "corp:dev"}})))
	w.wants(p, auth.Push, "team/app", nil)
	w.wants(p, auth.Pull, "dev/app", auth.ErrDenied)
}
