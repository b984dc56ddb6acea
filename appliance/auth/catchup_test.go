package auth_test

import (
	"context"
	"errors"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

func TestANodeCatchesUpBeforeItRejectsALogin(t *testing.T) {
	var stale bool
	var failure error
	catchUp := func() {}
	w := newWorld(t, func(c *auth.Config) {
		c.CatchUp = func(context.Context) (bool, error) {
			catchUp()
			return stale, failure
		}
	})
	secret, hash := auth.NewSecret()

	failure = context.DeadlineExceeded
	if _, err := w.login("ann", secret); !errors.Is(err, auth.ErrUnavailable) || len(w.failures()) > 0 {
		t.Errorf("behind the leader: %v, failures %v", err, w.failures())
	}

	stale, failure = true, nil // no leader
	w.out(w.login("ann", secret))

	stale = false
	catchUp = func() { w.made("ann", func(a *meta.Account) { a.Secret = hash }) }
	w.in(w.login("ann", secret))

	catchUp = func() { t.Error("a valid login has asked the leader") }
	w.in(w.login("bob", w.made("bob")))
}

func TestANodeCatchesUpBeforeItLeavesAScopeOutOfAToken(t *testing.T) {
	var w *world
	calls := 0
	w = newWorld(t, func(c *auth.Config) {
		c.CatchUp = func(context.Context) (bool, error) {
			calls++
			w.grant("registry-viewer", meta.SubjectUser, "ann", "team/app") //nolint:contextcheck // it uses the test's context
			return false, nil
		}
	})
	login := basic("ann", w.made("ann"))
	for range 2 {
		token := w.token(login, scoped("repository:team/app:pull")).Token
		w.wants(w.in(w.bearer(token)), auth.Pull, "team/app", nil)
	}
	if calls != 1 {
		t.Errorf("the leader was asked %d times, want once", calls)
	}
}
