package auth_test

import (
	"context"
	"errors"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

func TestANodeCatchesUpBeforeItRejectsALogin(t *testing.T) {
	var catchUp func() (stale bool, err error)
	w := newWorld(t, func(c *auth.Config) { c.CatchUp = func(context.Context) (bool, error) { return catchUp() } })
	secret, hash := auth.NewSecret()

	catchUp = func() (bool, error) { return false, context.DeadlineExceeded }
	if _, err := w.login("ann", secret); !errors.Is(err, auth.ErrUnavailable) || len(w.failures()) > 0 {
		t.Errorf("behind the leader: %v, failures %v", err, w.failures())
	}

	catchUp = func() (bool, error) { return true, nil } // no leader
	w.out(w.login("ann", secret))

	catchUp = func() (bool, error) {
		w.made("ann", func(a *meta.Account) { a.Secret = hash })
		return false, nil
	}
	w.in(w.login("ann", secret))

	catchUp = func() (bool, error) {
		t.Error("a valid login has asked the leader")
		return false, nil
	}
	w.in(w.login("bob", w.made("bob")))
}
