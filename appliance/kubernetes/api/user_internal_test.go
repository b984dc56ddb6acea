package api

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/wait"
)

// A watch lasts long, and meanwhile its login may end.
func TestALoginIsCheckedAgainAfterAMinuteOrAChangeOfAccounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var generation uint64
		var refusal error
		u := &user{
			login:  func(*http.Request) (*auth.Principal, error) { return new(auth.Principal), refusal },
			access: func() uint64 { return generation },
		}
		u.last.Store(new(cachedLogin))
		want := func(when string, answer, want error) {
			t.Helper()
			refusal = answer
			if _, err := u.currentPrincipal(); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", when, err, want)
			}
		}
		want("at first", nil, nil)
		wait.For(t.Context(), 59*time.Second)
		want("within a minute", auth.ErrExpired, nil)
		wait.For(t.Context(), time.Second)
		want("after a minute", auth.ErrExpired, auth.ErrExpired)
		want("with a valid login", nil, nil)
		generation++
		want("after a change", auth.ErrBadCredentials, auth.ErrBadCredentials)
	})
}
