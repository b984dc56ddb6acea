package auth_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/http"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// certified returns a request with a verified client certificate.
func certified(name string) *http.Request {
	r := request("")
	r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: name}}}}}
	return r
}

// externalLogins returns a request for each way in which a name logs in without a password.
func (w *world) externalLogins(i *issuer, name string) map[string]*http.Request {
	issued := "Bearer " + i.sign(w.now(), "one", map[string]any{"sub": name})
	terminal, _, err := w.TerminalToken(request(issued))
	w.must(err)
	session, _, err := w.SessionToken(request(issued))
	w.must(err)
	ofCertificate, _, err := w.SessionToken(certified(name))
	w.must(err)
	forwarded := request("")
	return map[string]*http.Request{
		"OIDC token": request(issued), "access token": request("Bearer " + w.token(issued, scoped()).Token),
		"terminal token": request(basic("any", terminal)), "session": request("Bearer " + session),
		"certificate": certified(name), "session of a certificate": request("Bearer " + ofCertificate),
		"Kubernetes token": request("Bearer " + tokenOf(name)),
		"Kubernetes proxy": forwarded.WithContext(auth.WithKubernetesUser(w.t.Context(), auth.KubernetesUser{Name: name})),
	}
}

func TestADisabledNameIsRejectedWithEveryMethod(t *testing.T) {
	i := newIssuer(t)
	i.rotate("one", jose.ES256)
	for how, set := range map[string]func(w *world, disabled bool){
		"account": func(w *world, disabled bool) {
			a := meta.Account{Name: "ann", Secret: "x$1"}
			if disabled {
				a.Groups = []string{auth.GroupDisabled}
			}
			w.must(w.store.PutAccount(t.Context(), a))
		},
		"name": func(w *world, disabled bool) {
			w.must(w.store.DisableName(t.Context(), "ann", ""))
			if !disabled {
				w.must(w.store.Revoke(t.Context(), meta.DisabledName("ann"), ""))
			}
		},
	} {
		w := newWorld(t, func(c *auth.Config) {
			c.OIDC = auth.Issuers{i.verifier(auth.OIDCConfig{Audience: "skerry", UsernamePrefix: "-"})}
			c.Kubernetes = &neighbour{now: c.Now}
		})
		set(w, false)
		logins := map[string]map[string]*http.Request{}
		for _, name := range []string{"ann", "Ann", "anna"} {
			logins[name] = w.externalLogins(i, name)
		}
		for _, disabled := range []bool{false, true, false} { // the first round fills the caches
			set(w, disabled)
			for name, requests := range logins {
				for method, r := range requests {
					if _, err := w.Authenticate(r); (err != nil) != (disabled && name != "anna") {
						t.Errorf("the %s ann is disabled: %t; %s with a %s gets: %v", how, disabled, name, method, err)
					}
				}
			}
		}
	}
}

func TestAnAccountWithADisabledNameIsRejected(t *testing.T) {
	w := newWorld(t)
	password := w.made("Ann")
	w.in(w.login("ann", password))
	w.must(w.store.DisableName(t.Context(), "ann", ""))
	w.out(w.login("ann", password))
}

func TestTheSessionOfACertificateLosesTheGroupsOfItsAccount(t *testing.T) {
	w := newWorld(t)
	w.made("ann", func(a *meta.Account) { a.Groups = []string{"admins"} })
	w.grant("cluster-admin", meta.SubjectGroup, "admins", "*")
	session, _, err := w.SessionToken(certified("ann"))
	w.must(err)
	w.wants(w.in(w.bearer(session)), auth.Administer, "", nil)
	w.made("ann")
	w.wants(w.in(w.bearer(session)), auth.Administer, "", auth.ErrDenied)
}
