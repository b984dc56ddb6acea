package console

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// An ocLogin is the OAuth request of oc login --web. oc listens on the user's computer for the authorization code.
type ocLogin struct {
	back      *url.URL // the callback URL, without a query
	state     string
	challenge string
}

// ocLoginAsked parses the query of the URL that oc has opened in the browser. It accepts only a loopback callback, so
// that only a program on the user's computer can get the code.
func ocLoginAsked(q url.Values) (l ocLogin, err error) {
	l = ocLogin{state: q.Get("state"), challenge: q.Get("code_challenge")}
	l.back, err = url.Parse(q.Get("redirect_uri"))
	if err != nil || l.challenge == "" || q.Get("code_challenge_method") != "S256" || q.Get("response_type") != "code" {
		return l, api.ErrInvalid
	}
	only := url.URL{Scheme: "http", Host: l.back.Host, Path: "/callback"}
	if ip := net.ParseIP(l.back.Hostname()); ip == nil || !ip.IsLoopback() || *l.back != only {
		return l, api.ErrInvalid
	}
	return l, nil
}

// callbackURL returns the callback URL with one parameter and the state.
func (l ocLogin) callbackURL(key, value string) string {
	q := url.Values{key: {value}}
	if l.state != "" {
		q.Set("state", l.state)
	}
	to := *l.back
	to.RawQuery = q.Encode()
	return to.String()
}

// confirmOCLogin asks whether oc may log in as the user.
func (pr *pageRequest) confirmOCLogin(rest string) error {
	if rest != "" {
		return meta.ErrNotFound
	}
	l, err := ocLoginAsked(pr.r.URL.Query())
	if err != nil {
		return err
	}
	// The form redirects to oc, and browsers apply form-action to redirects too. A policy cannot name an IPv6 address.
	oc := "http://" + l.back.Host
	if strings.HasPrefix(l.back.Host, "[") {
		oc = "http:"
	}
	forms := "form-action 'self' " + oc
	pr.w.Header().Set("Content-Security-Policy", strings.Replace(policy, "form-action 'self'", forms, 1))
	return pr.confirm("", confirmationPage{
		Crumbs: []breadcrumb{{"oc login", pr.currentURL()}},
		Title:  "Let oc log in as " + pr.who.String() + "?", Button: "Log in", Back: l.callbackURL("error", "access_denied"),
		Lines: []string{
			"The oc command on this computer can then do everything that you can do, for up to 12 hours.",
			"Continue only if you have just run oc login --web.",
		},
	})
}

// loginOC redirects to oc with an authorization code, which oc exchanges for a token of the user.
func (pr *pageRequest) loginOC(rest string) error {
	if rest != "" {
		return errMethod
	}
	l, err := ocLoginAsked(pr.r.URL.Query())
	if err != nil {
		return err
	}
	code, err := pr.Authority.LoginCode(pr.r, l.challenge)
	if errors.Is(err, auth.ErrBadCredentials) { // the session's token is limited to some repositories
		return api.ErrForbidden
	}
	if err != nil {
		return err
	}
	http.Redirect(pr.w, pr.r, l.callbackURL("code", code), http.StatusSeeOther)
	return nil
}
