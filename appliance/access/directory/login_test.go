package directory_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
)

// Clients send many requests at once. One of them may find that the hour is over just before another one renews it.
func TestALoginThatWasJustRenewedCausesNoBind(t *testing.T) {
	w := newWorld(t, "ann")
	w.tries("ann", "right", nil, 1)
	w.pass(time.Hour)
	w.meanwhile.Store(new(func() { w.tries("ann", "right", nil, 1) }))
	w.tries("ann", "right", nil, 1) // the bind of the other request
	if w.meanwhile.Load() != nil {
		t.Error("the other request did not run")
	}
}

func TestOnlyKnownLoginsWorkWhileTheDirectoryIsAway(t *testing.T) {
	w := newWorld(t, "ann", "bob")
	w.tries("ann", "right", nil, 1)
	w.change(func() { w.down = true })
	w.pass(29 * 24 * time.Hour)
	w.tries("ann", "right", nil, 0)
	w.tries("ann", "wrong", auth.ErrUnavailable, 0)
	w.tries("bob", "right", auth.ErrUnavailable, 0)
	if s := w.Status()[0]; !s.Away || s.Problem == "" || s.Remembered != 1 {
		t.Errorf("status %+v, want a directory that is away, and one remembered login", s)
	}
	w.pass(24 * time.Hour)
	w.tries("ann", "right", auth.ErrUnavailable, 0)

	w.change(func() { w.down = false })
	w.Visit(t.Context())
	w.tries("bob", "right", nil, 1)
}

func TestANewPasswordEndsTheCachedOldOne(t *testing.T) {
	w := newWorld(t, "ann", "bob") // their entries do not show when a password has changed
	w.tries("ann", "right", nil, 1)
	w.tries("ann@example", "right", nil, 1)
	w.tries("ann", "right", nil, 0) // another spelling is no new password
	w.tries("bob", "right", nil, 1)

	w.put("ann", user{password: "new"})
	w.tries("ann", "new", nil, 1)
	w.change(func() { w.down = true })
	w.tries("ann", "right", auth.ErrUnavailable, 0)
	w.tries("ann@example", "right", auth.ErrUnavailable, 0)
	w.tries("ann", "new", nil, 0)
	w.tries("bob", "right", nil, 0)
}

func TestANewPasswordEndsAnOldLoginThatHasBegun(t *testing.T) {
	w := newWorld(t, "ann")
	w.tries("ann", "right", nil, 1)
	w.pass(time.Hour)
	w.meanwhile.Store(new(func() {
		w.put("ann", user{password: "new"})
		w.tries("ann", "new", nil, 1)
		w.change(func() { w.down = true })
	}))
	w.tries("ann", "right", auth.ErrUnavailable, 1) // the bind of the new password
}

func TestANewPasswordOnAnotherNodeEndsTheCachedOldOne(t *testing.T) {
	w := newWorld(t, "ann")
	w.tries("ann", "right", nil, 1)
	const changed = "20270101000000Z"
	w.put("ann", user{password: "new", more: attrs{"pwdChangedTime": changed}})

	// The other node sees the change, and stores its time in the account.
	account, err := w.meta.Account("ann")
	if err != nil {
		t.Fatal(err)
	}
	member, _ := auth.MemberOf(account)
	member.Changed = changed
	account.Secret = member.Secret()
	if err := w.meta.PutAccount(t.Context(), account); err != nil {
		t.Fatal(err)
	}
	w.tries("ann", "right", auth.ErrBadCredentials, 1)
}

func TestWrongPasswordsCannotLockAUserOutOfTheDirectory(t *testing.T) {
	w := newWorld(t, "ann")
	for _, guess := range []string{"a", "b", "c"} {
		w.tries("ann", guess, auth.ErrBadCredentials, 1)
		w.pass(time.Minute)
		w.tries("ann", guess, auth.ErrBadCredentials, 0)
	}
	if binds, err := w.login("ann", "d"); binds != 0 || !errors.As(err, new(*auth.LimitError)) {
		t.Errorf("the fourth guess: %v after %d binds, want the limit and no bind", err, binds)
	}
	w.pass(30 * time.Minute)
	w.tries("ann", "right", nil, 1)
}

func TestARejectedBindIsNoOutage(t *testing.T) {
	w := newWorld(t)
	for i, c := range []struct {
		code          int
		message, want string
	}{
		{53, "Too many failed logins.", "is locked"},
		{53, "Entry permanently locked.", "is locked"},
		{53, "", "rejects your login"},
		{50, "", "rejects your login"},
		{80, "", "rejects your login"},
	} {
		name := fmt.Sprint("user", i)
		w.put(name, user{password: "right"})
		w.tries(name, "right", nil, 1)
		w.put(name, user{code: c.code, message: c.message})
		_, err := w.login(name+"@example", "right") // this spelling is not remembered
		if s := w.Status()[0]; !strings.Contains(auth.Told(err), c.want) || s.Problem != "" || w.stopped(name) != "" {
			t.Errorf("%+v: %v, status %+v", c, err, s)
		}
		w.tries(name, "right", auth.ErrBadCredentials, 1)
	}
	w.reports("user3", "50, insufficient access rights")
	w.put("busy", user{code: 51})
	w.tries("busy", "right", auth.ErrUnavailable, 1)
}

func TestAModifiedEntryMayHaveANewPassword(t *testing.T) {
	w := newWorld(t)
	for round := range 4 {
		next := fmt.Sprint("new", round)
		w.put("ann", user{password: "old", more: attrs{"modifyTimestamp": "1"}})
		for _, password := range []string{"a", "b", next} {
			w.tries("ann", password, auth.ErrBadCredentials, 1)
		}
		w.put("ann", user{password: next, more: attrs{"modifyTimestamp": "2"}})
		w.pass(time.Minute)
		w.tries("ann", next, nil, 1)
	}
}

// Some directories count wrong passwords in the entry, during the bind or after it.
func TestModificationsGiveNoEndlessGuesses(t *testing.T) {
	for during, want := range map[bool]int{true: 3, false: 5} {
		w := newWorld(t)
		stamp := attrs{"modifyTimestamp": "1"}
		modify := func() { stamp["modifyTimestamp"] += "1" }
		w.put("ann", user{password: "right", more: stamp})
		if during {
			w.change(func() { w.onBind = modify })
		}
		sent := 0
		for i := range 10 {
			binds, _ := w.login("ann", fmt.Sprint("guess", i))
			sent += binds
			w.change(modify)
		}
		if sent != want {
			t.Errorf("modified during the bind: %t; %d binds, want %d", during, sent, want)
		}
	}
}

func TestARejectedPasswordIsRetriedIfTheEntryShowsNoChanges(t *testing.T) {
	w := newWorld(t, "ann")
	for _, binds := range []int{1, 1, 0} {
		w.tries("ann", "new", auth.ErrBadCredentials, binds)
		w.pass(30 * time.Minute)
	}
	w.put("ann", user{password: "new"})
	w.tries("ann", "new", nil, 1)
}

func TestTheLoginTestKnowsADisabledAccount(t *testing.T) {
	w := newWorld(t, "ann")
	w.tries("ann", "right", nil, 1)
	a, err := w.meta.Account("ann")
	if err != nil {
		t.Fatal(err)
	}
	a.Groups = append(a.Groups, auth.GroupDisabled)
	if err := w.meta.ReplaceAccount(t.Context(), a, a.Secret, "admin"); err != nil {
		t.Fatal(err)
	}
	w.reports("ann", "skerry user edit ann --enable")
}
