package directory_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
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

func TestTheBrakeProtectsOnlyTheMissingAccounts(t *testing.T) {
	missing := []string{"bob", "cat", "dan"}
	w := newWorld(t, "ann", "bob", "cat", "dan")
	w.putGroup("dev", attrs{"memberUid": "ann bob"})
	w.grant("dev")
	for _, name := range append(missing, "ann") {
		w.tries(name, "right", nil, 1)
	}
	w.hasGroups("ann", "corp:dev")
	w.change(func() { w.users = map[string]user{"ann": {password: "right"}} })
	w.putGroup("dev", nil)
	w.Visit(t.Context())
	w.hasGroups("ann", "")
	w.hasGroups("bob", "corp:dev")
	w.pass(time.Hour)
	w.tries("bob", "right", nil, 0)
	if ann, bob := w.CheckPresent("ann"), w.CheckPresent("bob"); ann != nil || !errors.Is(bob, api.ErrForbidden) {
		t.Errorf("new tokens: ann gets %v, and the missing bob gets %v", ann, bob)
	}

	if _, err := w.ConfirmLeft(t.Context(), "typo"); !errors.Is(err, api.ErrInvalid) {
		t.Errorf("an unknown directory: %v", err)
	}
	if left, err := w.ConfirmLeft(t.Context(), "corp"); err != nil || !slices.Equal(left, missing) {
		t.Fatalf("suspended %q (%v), want %q", left, err, missing)
	}
	w.tries("bob", "right", auth.ErrBadCredentials, 0)
	w.put("cat", user{password: "right"})
	w.Visit(t.Context())
	if s := w.Status()[0]; len(s.Findings) > 0 || w.stopped("cat") != "" || w.CheckPresent("cat") != nil {
		t.Errorf("cat is back, but is stopped as %q; status %+v", w.stopped("cat"), s)
	}
}

func TestAGlobalCatalogThatHidesExpiryGetsAWarning(t *testing.T) {
	w := newWorld(t)
	w.change(func() { w.others[""]["supportedCapabilities"] = "1.2.840.113556.1.4.800" })
	w.put("ann", user{password: "right", more: attrs{
		"objectClass": "user", "sAMAccountName": "ann", "objectGUID": "1", "userAccountControl": "512", "tokenGroups": "513",
	}})
	w.tries("ann", "right", nil, 1)
	w.Visit(t.Context())
	if got := w.Status()[0].Findings; len(got) != 2 || !strings.Contains(got[0], "accountExpires") ||
		!strings.Contains(got[1], "pwdLastSet") {
		t.Errorf("findings: %q", got)
	}
	w.reports("ann", "expired users keep their tokens")
}

func TestASuspensionIsReportedOnce(t *testing.T) {
	w := newWorld(t, "stays", "leaves")
	w.tries("stays", "right", nil, 1)
	w.tries("leaves", "right", nil, 1)
	w.change(func() { w.users["leaves"] = user{password: "right", disabled: true} })
	w.Visit(t.Context())
	w.Visit(t.Context())
	if w.demoted.Load() != 1 {
		t.Errorf("%d users were reported, want 1", w.demoted.Load())
	}
}
