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
func (pr *pageRequest) signInAt(server string) error {
	if !pr.r.URL.Query().Has("state") {
		back := pr.at
		back.Path = signInPath + "/" + server
		to := safeRedirectPath(pr.r.URL.Query().Get("to"))
		address, sealed, err := pr.Authority.BeginSignIn(pr.r.Context(), server, back.String(), to)
		if err != nil {
			return pr.notSignedIn(signInPage{To: to}, err)
		}
		pr.setAttempt(sealed, attemptSeconds)
		pr.redirect(address)
		return nil
	}
	var kept string
	if c, err := pr.r.Cookie(cookieAttempt); err == nil {
		kept = c.Value
	}
	session, to, err := pr.Authority.FinishSignIn(pr.r, server, kept)
	if retry, ok := errors.AsType[*auth.RetryError](err); ok {
		pr.setAttempt(retry.Sealed, attemptSeconds)
		pr.redirect(retry.Address)
		return nil
	}
	pr.setAttempt("", -1)
	p := signInPage{To: safeRedirectPath(to)}
	switch {
	case errors.Is(err, auth.ErrAttempt):
		p.Error = "This sign-in took too long, or started in another browser. Try again."
	case errors.Is(err, auth.ErrRefused):
		pr.Log.WarnContext(pr.r.Context(), "sign-in rejected by the other server", "server", server, "err", err)
		p.Error = "You were not signed in there, or you have no access to this registry."
	case errors.Is(err, auth.ErrScopes):
		pr.Log.WarnContext(pr.r.Context(), "sign-in rejected by the other server", "server", server, "err", err)
		p.Error = "The issuer does not let this registry request the scope openid. Ask an administrator."
	case errors.Is(err, auth.ErrTooLong):
		p.Error = "Too many of your groups have roles, so the session does not fit into a browser. Ask an administrator."
	case err != nil:
		return pr.notSignedIn(p, err)
	}
	if p.Error != "" {
		return pr.signIn(http.StatusForbidden, p)
	}
	name := cookiePlain
	if pr.at.Scheme == "https" {
		name = cookieSecure
	}
	pr.setSessionCookie(name, session)
	return pr.redirectAfterSignIn(p.To)
}

// redirectAfterSignIn leads to a page after a sign-in. That page shows the warnings of the sign-in, such as a group
// overage.
func (pr *pageRequest) redirectAfterSignIn(to string) error {
	if pr.warnings() != nil {
		return pr.redirectWithResult(to, formResult{Title: "You are signed in."})
	}
	pr.redirect(to)
	return nil
}

func (pr *pageRequest) setAttempt(sealed string, seconds int) {
	http.SetCookie(pr.w, &http.Cookie{
		Name: cookieAttempt, Value: sealed, Path: signInPath, MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: pr.secure,
	})
}
