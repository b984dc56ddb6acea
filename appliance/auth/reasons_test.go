package auth_test

import (
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestARejectedRegistryTokenIsReportedWithItsKindAndReason(t *testing.T) {
	w := newWorld(t)
	issued := w.token(basic("ann", w.made("ann")), url.Values{"offline_token": {"true"}})
	refresh := func(token string) { w.post(url.Values{"grant_type": {"refresh_token"}, "refresh_token": {token}}) }
	seen := 0
	want := func(method, reason string) {
		t.Helper()
		got := w.failures()[seen:]
		seen += len(got)
		if len(got) != 1 || string(got[0].Method) != method || !strings.Contains(got[0].Reason, reason) {
			t.Errorf("%+v, want %s with %q", got, method, reason)
		}
	}
	const own = "registry-token"
	w.out(w.bearer(issued.Token[:strings.LastIndex(issued.Token, ".")] + ".AAAA"))
	want(own, "signature is wrong")
	w.out(w.bearer(issued.RefreshToken))
	want(own, `issued for "refresh"`)
	w.out(w.login("ann", issued.Token))
	want(own, `issued for "access"`)
	refresh("nonsense")
	want(own, "malformed")
	w.made("ann")
	refresh(issued.RefreshToken)
	want(own, "new secret")
	w.pass(-time.Hour)
	refresh(issued.RefreshToken)
	want(own, "clock")
	w.pass(100 * 24 * time.Hour)
	refresh(issued.RefreshToken)
	want(own, "expired at")
	w.out(w.bearer("eyJhIjoxfQ.e30.AAAA"))
	want("oidc", "no OIDC issuer")
}

func TestAFailedLoginReportsNoGeneratedPassword(t *testing.T) {
	const known, hidden = "maximilianefeatherstonehaugh", "(a generated password)"
	w := newWorld(t)
	password := w.made(known)

	for name, want := range map[string]string{
		password: hidden, "admin" + password: hidden, password + " ": hidden, known: known, "amdin": "amdin",
	} {
		w.out(w.login(name, "wrong"))
		all := w.failures()
		if got := all[len(all)-1].Name; got != want {
			t.Errorf("the login of %s is reported as that of %s, want %s", name, got, want)
		}
	}
}
