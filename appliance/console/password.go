package console

import (
	"errors"
	"net/http"
	"strconv"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// A passwordPage is the form with which users change their own password. It never repeats a typed password.
type passwordPage struct {
	mistake

	Name string
}

// A passwordField is a field that hides its text.
type passwordField struct{ Name, Label, Complete string }

// Fields returns the fields of the form.
func (passwordPage) Fields() []passwordField {
	return []passwordField{
		{"old", "Current password", "current-password"},
		{"new", "New password", "new-password"},
		{"again", "Confirm new password", "new-password"},
	}
}

// passwordSection shows the form for the reader's own password, and handles it.
func (v *visit) passwordSection(rest string) error {
	switch {
	case rest != "":
		return meta.ErrNotFound
	case !v.who.HasAccount():
		v.showProblem(http.StatusForbidden, errorPage{
			Icon: "lock", Title: "You have no password here", SignIn: true,
			Text: "You signed in with a token, a certificate or another service. To change a user's password, " +
				"sign in with that password.",
		})
		return nil
	case v.who.Directory != "":
		v.showProblem(http.StatusForbidden, errorPage{
			Icon: "lock", Title: "You have no password here",
			Text: "You signed in with your password from the directory " + v.who.Directory + ". Change it there.",
		})
		return nil
	case v.r.Method == http.MethodPost:
		return v.changePassword()
	}
	return v.passwordForm(mistake{})
}

func (v *visit) passwordForm(m mistake) error {
	return v.show(m.status(), "password.html", "Change my password", "", passwordPage{m, v.who.Name})
}

// changePassword replaces the reader's password. That ends all sessions of the account, so this browser gets a new one.
func (v *visit) changePassword() error {
	form := v.r.PostForm
	next := form.Get("new")
	switch {
	case next == "": // the control API would generate a password
		return v.passwordForm(mistake{Error: "The new password is empty."})
	case next != form.Get("again"):
		return v.passwordForm(mistake{Error: "The two new passwords differ. Type them again."})
	}
	var limit *auth.LimitError
	switch err := v.checkPassword(form.Get("old")); {
	case errors.As(err, &limit):
		seconds := strconv.Itoa(limit.Seconds())
		v.w.Header().Set("Retry-After", seconds)
		return v.passwordForm(mistake{
			"Too many logins have failed. Try again in " + seconds + " s.", http.StatusTooManyRequests,
		})
	case errors.Is(err, auth.ErrBadCredentials), errors.Is(err, auth.ErrNoCredentials):
		return v.passwordForm(mistake{"The current password is wrong.", http.StatusForbidden})
	case err != nil:
		return err
	}
	if _, err := v.control().SetPassword(v.r.Context(), v.who.Name, api.PasswordRequest{Password: next}); err != nil {
		if m, ok := mistakeOf(err); ok {
			return v.passwordForm(m)
		}
		return err
	}
	changed := result{Sign: "ok", Title: "Your password was changed.", Lines: []string{
		"Your other sessions were revoked. Log in again with podman, docker and skerry.",
	}}
	if warning := auth.PasswordWarning(next); warning != "" {
		changed.Sign = "warn"
		changed.Lines = append(changed.Lines, warning)
	}
	if sealed, err := v.Authority.SignIn(v.r, v.who.Name, next); err == nil { // otherwise the next page asks for it
		name, _ := v.session()
		v.setSessionCookie(name, sealed)
	}
	return v.done(root, changed)
}

// checkPassword checks the reader's password as a login, so a wrong password is recorded and counts for the limits.
func (v *visit) checkPassword(password string) error {
	login := v.r.Clone(v.r.Context())
	login.SetBasicAuth(v.who.Name, password)
	who, err := v.Authority.Authenticate(login)
	if err == nil && (!who.HasAccount() || who.Name != v.who.Name) { // a token is a valid login, too
		return auth.ErrBadCredentials
	}
	return err
}
