package directory_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/auth"
)

func TestPeopleWhoLeaveLoseTheirKnownLogins(t *testing.T) {
	w := newWorld(t, "stays", "disabled", "deleted")
	want := map[string]string{"stays": "", "disabled": "disabled", "deleted": "not found"}
	for name := range want {
		w.tries(name, "right", nil, 1)
	}
	w.change(func() {
		w.users["disabled"] = user{password: "right", disabled: true}
		delete(w.users, "deleted")
	})
	w.Visit(t.Context())
	for name, why := range want {
		if got := w.stopped(name); got != why {
			t.Errorf("%s is stopped as %q, want %q", name, got, why)
		}
	}
	w.tries("stays", "right", nil, 0)
	w.tries("disabled", "right", auth.ErrBadCredentials, 1)
	w.tries("deleted", "right", auth.ErrBadCredentials, 0)

	w.change(func() { w.users["disabled"] = user{password: "right"} })
	w.Visit(t.Context())
	if got := w.stopped("disabled"); got != "" {
		t.Errorf("a user who has come back is stopped as %q", got)
	}
}

// A wrong filter looks like a directory that everybody has left.
func TestNobodyIsStoppedIfMostAccountsAreMissing(t *testing.T) {
	names := []string{"ann", "bob", "cat"}
	w := newWorld(t, names...)
	for _, name := range names {
		w.tries(name, "right", nil, 1)
	}
	w.change(func() { clear(w.users) })
	w.Visit(t.Context())
	for _, name := range names {
		if got := w.stopped(name); got != "" {
			t.Errorf("%s is stopped as %q", name, got)
		}
	}
	if got := strings.Join(w.Status()[0].Findings, "\n"); !strings.Contains(got, "3 of 3 accounts are not found") {
		t.Errorf("findings: %q", got)
	}
}
