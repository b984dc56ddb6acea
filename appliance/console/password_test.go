package console_test

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

const passwordPath = "/console/password/"

func passwords(old, next, again string) url.Values {
	return url.Values{"old": {old}, "new": {next}, "again": {again}}
}

func TestUsersChangeTheirOwnPassword(t *testing.T) {
	faketime.Parallel(t)
	audit := filepath.Join(t.TempDir(), "audit")
	r := startRegistry(t, func(c *appliance.Config) { c.AuditLog = audit })
	ann, other := r.account("ann", "registry-viewer"), r.visitor("ann", secret)
	token, err := r.admin.AddToken(t.Context(), "ci", api.TokenRequest{})
	r.must(err)
	own, err := (&api.Client{HTTP: http.DefaultClient, Base: r.url, User: "ann", Password: secret}).AddToken(
		t.Context(), "ann/laptop", api.TokenRequest{Role: "registry-viewer", On: []string{"web"}})
	r.must(err)
	const next = "another long password"
	for _, c := range []struct {
		form url.Values
		want string
	}{
		{passwords("wrong", next, next), "current password is wrong"},
		{passwords("", next, next), "current password is wrong"},
		{passwords(own, next, next), "current password is wrong"},
		{passwords(token, next, next), "current password is wrong"},
		{passwords(secret, next, next+"!"), "differ"},
		{passwords(secret, "", ""), "is empty"},
		{passwords(secret, strings.Repeat("x", 73), strings.Repeat("x", 73)), "72"},
	} {
		status, page, _ := ann.post(passwordPath, c.form)
		if status/100 != 4 || !strings.Contains(page, c.want) || strings.Contains(page, next) {
			t.Errorf("%v: %d, want %q\n%s", c.form, status, c.want, content(page))
		}
	}
	page := ann.leads(passwordPath, passwords(secret, next, next), "/console/")
	wantText(t, page, "Your password was changed.", `href="`+passwordPath+`"`)
	if status, _ := other.get("/console/"); status != http.StatusSeeOther {
		t.Errorf("another session gets %d", status)
	}
	r.visitor("ann", next)
	r.visitor("ann/laptop", own)
	records, err := os.ReadFile(audit)
	r.must(err)
	wantText(t, string(records), `"act":"login","who":"ann"`, "/users/ann/password")

	robot := r.visitor("ci", token)
	status, page, _ := robot.post(passwordPath, passwords(token, next, next))
	if status != http.StatusForbidden || !strings.Contains(page, "no password here") ||
		strings.Contains(page, `href="`+passwordPath+`"`) {
		t.Errorf("a robot: %d\n%s", status, page)
	}
}

func TestWrongCurrentPasswordsCountAsFailedLogins(t *testing.T) {
	faketime.Parallel(t)
	w := newWorld(t)
	b := w.browser().signIn("ann", w.account("ann", false))
	for i := range 50 {
		status, page, head := b.post(passwordPath, passwords("wrong"+strconv.Itoa(i), secret, secret))
		if status != http.StatusForbidden {
			if status != http.StatusTooManyRequests || head.Get("Retry-After") == "" {
				t.Errorf("attempt %d: %d\n%s", i, status, content(page))
			}
			return
		}
	}
	t.Error("there is no limit")
}

func TestUsersOfAnIssuerHaveNoPassword(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	i, b := w.withIssuer(), w.browser()
	b.get(i.answer(w, b.begin("/console/")))
	if status, page, _ := b.get(passwordPath); status != http.StatusForbidden || !strings.Contains(page, "no password") {
		t.Errorf("%d\n%s", status, content(page))
	}
}
