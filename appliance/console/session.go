package console

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

const (
	// Browsers accept a cookie whose name begins with __Host- only over https, and only from this host.
	cookieSecure = "__Host-skerry"
	cookiePlain  = "skerry"
	cookieTheme  = "skerry-theme"

	themeDark, themeLight = "sk-dark", "sk-light"
	yearSeconds           = 365 * 24 * 60 * 60
)

// resume adds the credentials of the session to the request, and authenticates the reader. If the session has expired,
// it deletes the cookie and returns [auth.ErrExpired].
func (v *visit) resume() error {
	name, sealed := v.session()
	in, renewed, err := v.Authority.Resume(v.r, sealed)
	v.r = in
	if err != nil && sealed != "" {
		v.clearSessionCookies()
		return err
	}
	v.who, err = v.Authority.Authenticate(in) // without a session, a client certificate can still authenticate
	switch {
	case errors.Is(err, auth.ErrNoCredentials):
		return nil
	case errors.Is(err, auth.ErrBadCredentials): // the password has changed, or the account was deleted
		v.clearSessionCookies()
		return auth.ErrExpired
	case renewed != "":
		v.setSessionCookie(name, renewed)
	}
	return err
}

// session returns the name and the value of the session cookie. Over https it accepts only cookieSecure, because other
// sites cannot set that cookie.
func (v *visit) session() (name, sealed string) {
	for _, name := range []string{cookieSecure, cookiePlain} {
		if c, err := v.r.Cookie(name); err == nil && (name == cookieSecure || !v.secure) {
			return name, c.Value
		}
	}
	return "", ""
}

// setSessionCookie sets the session cookie.
func (v *visit) setSessionCookie(name, sealed string) {
	http.SetCookie(v.w, &http.Cookie{
		Name: name, Value: sealed, Path: "/", Secure: name == cookieSecure, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	})
}

// clearSessionCookies deletes the session cookies in this browser.
func (v *visit) clearSessionCookies() {
	for _, name := range []string{cookieSecure, cookiePlain} {
		if _, err := v.r.Cookie(name); err == nil {
			http.SetCookie(v.w, &http.Cookie{
				Name: name, Path: "/", MaxAge: -1, Secure: name == cookieSecure, HttpOnly: true, SameSite: http.SameSiteLaxMode,
			})
		}
	}
}

// post handles a form. It reads the form of a section only if the reader may open the section.
func (v *visit) post(path string) error {
	var answer func() error
	switch path {
	case "signin":
		answer = v.login
	case "signout":
		answer = v.signOut
	case "theme":
		answer = v.setTheme
	default:
		s, rest, err := v.section(path)
		switch {
		case err != nil:
			return err
		case s.post == nil:
			return errMethod
		case v.Changeable() != nil: // without a majority, the change would only time out
			return meta.ErrUnavailable
		}
		answer = func() error { return s.post(v, rest) }
	}
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, formMax)
	switch err := v.r.ParseForm(); {
	case errors.As(err, new(*http.MaxBytesError)):
		return errLargeForm
	case err != nil:
		return errForm
	}
	return answer()
}

// returnURL returns the address of the page that has submitted the form. This is the form field "to" or, if that is
// empty, the part of the path before /-/.
func (v *visit) returnURL() string {
	if to := v.r.PostForm.Get("to"); to != "" {
		return safeRedirectPath(to)
	}
	path, _, _ := strings.Cut(v.r.URL.Path, "/-/")
	if strings.Count(path, "/") == strings.Count(root, "/") { // the path of a section ends with a slash
		path += "/"
	}
	return safeRedirectPath(path)
}

// currentURL returns the address of the page that the reader is viewing.
func (v *visit) currentURL() string {
	if v.r.Method == http.MethodPost {
		return v.returnURL()
	}
	return safeRedirectPath(v.r.URL.RequestURI())
}

func (v *visit) leadTo(path string) { http.Redirect(v.w, v.r, path, http.StatusSeeOther) }

// A signInPage is the form for the login.
type signInPage struct {
	To      string // the page to open after the sign-in
	Name    string // as it was typed
	Error   string
	Public  bool // whether there are images that need no login
	Ended   bool // whether the previous session has expired
	Servers []auth.SignInServer
}

func (v *visit) signIn(status int, p signInPage) error {
	nobody := v.r.Clone(v.r.Context())
	nobody.Header.Del("Authorization")
	_, err := v.View(nobody)
	p.Public = err == nil
	p.Ended = v.r.URL.Query().Has("ended")
	p.Servers = v.Authority.SignInServers()
	return v.show(status, "signin.html", "Sign in", "", p)
}

// login checks the name and the password of the form.
func (v *visit) login() error {
	p := signInPage{To: safeRedirectPath(v.r.PostForm.Get("to")), Name: v.r.PostForm.Get("name")}
	sealed, err := v.Authority.SignIn(v.r, p.Name, v.r.PostForm.Get("password"))
	if err != nil {
		return v.notSignedIn(p, err)
	}
	name := cookieSecure
	if from, err := url.Parse(v.r.Header.Get("Origin")); v.at.Scheme != "https" || err == nil && from.Scheme == "http" {
		name = cookiePlain
	}
	v.setSessionCookie(name, sealed)
	return v.signedIn(p.To)
}

// notSignedIn shows the sign-in form again, with the reason why the login has failed.
func (v *visit) notSignedIn(p signInPage, err error) error {
	status := http.StatusForbidden
	var limit *auth.LimitError
	switch {
	case errors.As(err, &limit):
		seconds := strconv.Itoa(limit.Seconds())
		v.w.Header().Set("Retry-After", seconds)
		status = http.StatusTooManyRequests
		p.Error = "Too many logins have failed. Try again in " + seconds + " s."
	case auth.Told(err) != "":
		p.Error = "The login was denied: " + auth.Told(err) + "."
	case errors.Is(err, auth.ErrBadCredentials):
		p.Error = "The name or the password is wrong, or the token has expired."
	case errors.Is(err, auth.ErrTooLong):
		p.Error = "This token is too long for a browser. Sign in with another one."
	case errors.Is(err, auth.ErrUnavailable):
		v.w.Header().Set("Retry-After", "2")
		status = http.StatusServiceUnavailable
		p.Error = "The login cannot be checked: " + auth.Sentence(err) + "."
	default:
		return err
	}
	return v.signIn(status, p)
}

// signOut ends the session, so that copies of its cookie stop working, too.
func (v *visit) signOut() error {
	_, sealed := v.session()
	err := v.Authority.SignOut(v.r.Context(), sealed)
	v.clearSessionCookies()
	if err == nil {
		v.leadTo(signInPath)
		return nil
	}
	v.Log.WarnContext(v.r.Context(), "sign-out not saved yet", "err", err)
	return v.signIn(http.StatusServiceUnavailable, signInPage{
		To: root,
		Error: "You are signed out in this browser, but the registry cannot save this now. It tries again. " +
			"Until then, a copy of your session may still work.",
	})
}

// theme returns the CSS class of the theme that the user has chosen, or "".
func (v *visit) theme() string {
	if c, err := v.r.Cookie(cookieTheme); err == nil && (c.Value == themeDark || c.Value == themeLight) {
		return c.Value
	}
	return ""
}

// setTheme stores the chosen theme in a cookie, and redirects back to the page.
func (v *visit) setTheme() error {
	theme := themeLight
	if v.r.PostForm.Get("theme") == "dark" {
		theme = themeDark
	}
	http.SetCookie(v.w, &http.Cookie{ // console.js sets it, too
		Name: cookieTheme, Value: theme, Path: root, MaxAge: yearSeconds, SameSite: http.SameSiteLaxMode,
	})
	v.leadTo(safeRedirectPath(v.r.PostForm.Get("to")))
	return nil
}
