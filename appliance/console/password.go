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
	formError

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
func (pr *pageRequest) passwordSection(rest string) error {
	switch {
	case rest != "":
		return meta.ErrNotFound
	case !pr.who.HasAccount():
		pr.showProblem(http.StatusForbidden, errorPage{
			Icon: "lock", Title: "You have no password here", SignIn: true,
			Text: "You signed in with a token, a certificate or another service. To change a user's password, " +
				"sign in with that password.",
		})
		return nil
	case pr.who.Directory != "":
		pr.showProblem(http.StatusForbidden, errorPage{
			Icon: "lock", Title: "You have no password here",
			Text: "You signed in with your password from the directory " + pr.who.Directory + ". Change it there.",
		})
		return nil
	case pr.r.Method == http.MethodPost:
		return pr.changePassword()
	}
	return pr.passwordForm(formError{})
}

func (pr *pageRequest) passwordForm(m formError) error {
	return pr.show(m.status(), "password.html", "Change my password", "", passwordPage{m, pr.who.Name})
}

// changePassword replaces the reader's password. That ends all sessions of the account, so this browser gets a new one.
func (pr *pageRequest) changePassword() error {
	form := pr.r.PostForm
	next := form.Get("new")
	switch {
	case next == "": // the control API would generate a password
		return pr.passwordForm(formError{Error: "The new password is empty."})
	case next != form.Get("again"):
		return pr.passwordForm(formError{Error: "The two new passwords differ. Type them again."})
	}
	var limit *auth.LimitError
	switch err := pr.checkPassword(form.Get("old")); {
	case errors.As(err, &limit):
		seconds := strconv.Itoa(limit.Seconds())
		pr.w.Header().Set("Retry-After", seconds)
		return pr.passwordForm(formError{
			"Too many logins have failed. Try again in " + seconds + " s.", http.StatusTooManyRequests,
		})
	case errors.Is(err, auth.ErrBadCredentials), errors.Is(err, auth.ErrNoCredentials):
		return pr.passwordForm(formError{"The current password is wrong.", http.StatusForbidden})
	case err != nil:
		return err
	}
	if _, err := pr.apiClient().SetPassword(pr.r.Context(), pr.who.Name, api.PasswordRequest{Password: next}); err != nil {
		if m, ok := formErrorOf(err); ok {
			return pr.passwordForm(m)
		}
		return err
	}
	changed := formResult{Sign: "ok", Title: "Your password was changed.", Lines: []string{
		"Your other sessions were revoked. Log in again with podman, docker and skerry.",
	}}
	if warning := auth.PasswordWarning(next); warning != "" {
		changed.Sign = "warn"
		changed.Lines = append(changed.Lines, warning)
	}
	if sealed, err := pr.Authority.SignIn(pr.r, pr.who.Name, next); err == nil { // otherwise the next page asks for it
		name, _ := pr.session()
		pr.setSessionCookie(name, sealed)
	}
	return pr.redirectWithResult(root, changed)
}

// checkPassword checks the reader's password as a login, so a wrong password is recorded and counts for the limits.
func (pr *pageRequest) checkPassword(password string) error {
	login := pr.r.Clone(pr.r.Context())
	login.SetBasicAuth(pr.who.Name, password)
	who, err := pr.Authority.Authenticate(login)
	if err == nil && (!who.HasAccount() || who.Name != pr.who.Name) { // a token is a valid login, too
		return auth.ErrBadCredentials
	}
	return err
}
