package directory_test

import (
	"errors"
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
