package remote_test

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

func TestARejectedPasswordIsNotSentAgain(t *testing.T) {
	var valid string
	var rejected atomic.Int64
	f := &fake{first: func(r *http.Request) answer {
		_, password, has := r.BasicAuth()
		if r.URL.Path != "/token" || password == valid {
			return nil
		}
		if has {
			rejected.Add(1)
		}
		wait.For(r.Context(), time.Millisecond) // so that the pulls overlap
		return says(http.StatusUnauthorized, "")
	}}
	withFake(t, "pulls", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		for i, step := range []struct {
			after       time.Duration
			sent, valid string
			tested      bool
			rejected    int64
		}{
			{0, "a", "b", false, 2},
			{59 * time.Minute, "a", "b", false, 0},
			{2 * time.Minute, "a", "b", false, 1},
			{0, "b", "b", false, 0}, // a changed Secret
			{time.Hour, "b", "c", false, 2},
			{5 * time.Minute, "b", "b", false, 0}, // the registry had a short fault
			{time.Hour, "b", "c", false, 2},
			{5 * time.Minute, "b", "c", false, 1},
			{59 * time.Minute, "b", "c", false, 0},
			{0, "b", "b", true, 0},
		} {
			wait.For(t.Context(), step.after)
			valid, r.Logins = step.valid, login(t, "r.test", "ann", step.sent)
			if step.tested {
				c.Resume(remote.Repository{Name: "r.test", Logins: r.Logins})
			}
			pullTogether(t, c, r, step.sent == valid)
			if n := rejected.Swap(0); n != step.rejected {
				t.Errorf("step %d: %d wrong passwords, want %d", i, n, step.rejected)
			}
		}
	})
}

func pullTogether(t *testing.T, c *remote.Client, r remote.Repository, succeeds bool) {
	var pulls sync.WaitGroup
	for range 10 {
		pulls.Go(func() {
			if _, _, err := c.Tagged(t.Context(), r, "1"); (err == nil) != succeeds || remote.Nonexistent(err) {
				t.Errorf("got %v, want success: %t", err, succeeds)
			}
		})
	}
	pulls.Wait()
}

func TestOneRepositoryDoesNotPauseAPassword(t *testing.T) {
	for name, c := range map[string]struct {
		part          string // of the rejected URLs
		status, login int    // login is the status of a login without a scope
	}{
		"401":                      {"typo/manifests", 401, 200},
		"403":                      {"typo/manifests", 403, 200},
		"401, a scope is required": {"typo/manifests", 401, 400},
		"no token":                 {"typo", 401, 200},
		"no token, then a fault":   {"typo", 401, 503},
	} {
		f := &fake{first: func(r *http.Request) answer {
			switch {
			case strings.Contains(r.URL.String(), c.part):
				return says(c.status, "")
			case r.URL.Path == "/token" && r.URL.Query().Get("scope") == "":
				return says(c.login, `{"token":"t"}`)
			case r.URL.Path == "/token" && r.Header.Get("Authorization") == "":
				return says(http.StatusUnauthorized, "")
			}
			return nil
		}}
		withFake(t, name, f, func(t *testing.T, client *remote.Client, r remote.Repository) {
			r.Logins = login(t, "r.test", "ann", "right")
			typo := r
			typo.Name += "-typo"
			if _, _, err := client.Tagged(t.Context(), typo, "1"); err == nil {
				t.Error("the mistyped name exists")
			}
			wait.For(t.Context(), time.Minute)
			pullTogether(t, client, r, true)
		})
	}
}
