package console

import (
	"errors"
	"net/http"

	"skerry.dev/skerry/appliance/auth"
)

const (
	// cookieAttempt holds the state of a sign-in at another server. It is not SameSite=Strict, because the browser must
	// send it when that server redirects back.
	cookieAttempt  = "skerry-signin"
	attemptSeconds = 600
)

// signInAt redirects to another server for the sign-in, and handles the callback from that server. Both requests have
// the same URL, which must be registered at the server.
func (v *visit) signInAt(server string) error {
	if !v.r.URL.Query().Has("state") {
		back := v.at
		back.Path = signInPath + "/" + server
		to := safeRedirectPath(v.r.URL.Query().Get("to"))
		address, sealed, err := v.Authority.BeginSignIn(v.r.Context(), server, back.String(), to)
		if err != nil {
			return v.notSignedIn(signInPage{To: to}, err)
		}
		v.setAttempt(sealed, attemptSeconds)
		v.leadTo(address)
		return nil
	}
	var kept string
	if c, err := v.r.Cookie(cookieAttempt); err == nil {
		kept = c.Value
	}
	v.setAttempt("", -1)
	session, to, err := v.Authority.FinishSignIn(v.r, server, kept)
	p := signInPage{To: safeRedirectPath(to)}
	switch {
	case errors.Is(err, auth.ErrAttempt):
		p.Error = "This sign-in took too long, or started in another browser. Try again."
	case errors.Is(err, auth.ErrRefused):
		v.Log.WarnContext(v.r.Context(), "sign-in rejected by the other server", "server", server, "err", err)
		p.Error = "You were not signed in there, or you have no access to this registry."
	case errors.Is(err, auth.ErrTooLong):
		p.Error = "Too many of your groups have roles, so the session does not fit into a browser. Ask an administrator."
	case err != nil:
		return v.notSignedIn(p, err)
	}
	if p.Error != "" {
		return v.signIn(http.StatusForbidden, p)
	}
	name := cookiePlain
	if v.at.Scheme == "https" {
		name = cookieSecure
	}
	v.setSessionCookie(name, session)
	return v.signedIn(p.To)
}

// signedIn leads to a page after a sign-in. That page shows the warnings of the sign-in, such as a group overage.
func (v *visit) signedIn(to string) error {
	if v.warnings() != nil {
		return v.done(to, result{Title: "You are signed in."})
	}
	v.leadTo(to)
	return nil
}

func (v *visit) setAttempt(sealed string, seconds int) {
	http.SetCookie(v.w, &http.Cookie{
		Name: cookieAttempt, Value: sealed, Path: signInPath, MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: v.secure,
	})
}
