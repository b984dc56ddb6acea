package auth_test

import (
	"context"
	"errors"
	"net/url"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// records wraps the metadata. It counts reads, and refuses writes while stuck is true.
type records struct {
	*meta.Store
	reads int
	stuck bool
}

func (r *records) Secrets(prefix string) ([]string, error) {
	r.reads++
	return r.Store.Secrets(prefix)
}

func (r *records) PutSecret(ctx context.Context, name string, value []byte) error {
	if r.stuck {
		return meta.ErrUnavailable
	}
	return r.Store.PutSecret(ctx, name, value)
}

func (w *world) withRecords() *records {
	r := &records{Store: w.store}
	w.cfg.Records = r
	w.restart()
	return r
}

func (r *records) count(w *world) int {
	names, err := r.Store.Secrets("signout/")
	w.must(err)
	return len(names)
}

func TestSignOutEndsAllCopiesOfOneSession(t *testing.T) {
	w, _ := withNeighbour(t)
	w.withRecords()
	for name, secret := range map[string]string{"ann": w.made("ann"), "ci": w.robot("ci", 0), "x": tokenOf("bob")} {
		session := w.signIn(name, secret)
		w.pass(10 * time.Minute)
		other := w.signIn(name, secret)
		_, renewed, err := w.Resume(request(""), session)
		w.must(err)
		w.in(w.resumed(renewed))
		w.must(w.SignOut(t.Context(), session))
		for range 2 {
			w.out(w.resumed(session))
			w.out(w.resumed(renewed))
			w.in(w.resumed(other))
			w.restart()
		}
	}
}

func TestSignOutEndsTheTokensOfTheSessionButNotItsJobs(t *testing.T) {
	w := newWorld(t)
	w.withRecords()
	session := w.signIn("ann", w.made("ann"))
	page, _, err := w.Resume(request(""), session)
	w.must(err)
	var tokens [2]string
	for i := range tokens {
		tokens[i], _, err = w.SessionToken(page) // as for oc login --web
		w.must(err)
		w.in(w.bearer(tokens[i]))
	}
	refresh := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {
		w.token(basic("user", tokens[0]), url.Values{"offline_token": {"true"}}).RefreshToken,
	}}
	w.in(w.bearer(w.post(refresh).Token))

	w.must(w.EndToken(t.Context(), tokens[0]))
	w.out(w.bearer(tokens[0]))
	w.out(w.login("user", tokens[0]))
	if got := w.post(refresh); got.Token != "" {
		t.Error("a refresh token lasts longer than the token of oc")
	}
	w.in(w.bearer(tokens[1]))
	w.in(w.resumed(session))

	w.must(w.SignOut(t.Context(), session))
	w.out(w.bearer(tokens[1]))
	w.in(w.Authenticate(page))
	if _, err := w.SignIn(page, "", tokens[1]); !errors.Is(err, auth.ErrBadCredentials) {
		t.Errorf("an ended token begins a session: %v", err)
	}
}

func TestPullsReadNoSignOuts(t *testing.T) {
	w := newWorld(t)
	r := w.withRecords()
	secret, robot := w.made("ann"), w.robot("ci", 0)
	oc, _, err := w.SessionToken(request(basic("ann", secret)))
	w.must(err)
	ticket := w.token(basic("user", oc), scoped("repository:team/app:pull")).Token
	r.reads = 0
	w.in(w.bearer(ticket))
	w.in(w.login("ann", secret))
	w.in(w.bearer(robot))
	if r.reads > 0 {
		t.Errorf("%d reads", r.reads)
	}
}

func TestSignOutWithoutAMajorityIsSavedLater(t *testing.T) {
	w := newWorld(t)
	r := w.withRecords()
	session := w.signIn("ann", w.made("ann"))
	r.stuck = true
	if err := w.SignOut(t.Context(), session); !errors.Is(err, auth.ErrNotSaved) {
		t.Errorf("sign out: %v", err)
	}
	w.out(w.resumed(session))
	r.stuck = false
	w.must(w.SaveSignOuts(t.Context()))
	w.restart()
	w.out(w.resumed(session))
}

func TestSignOutsDoNotFillTheMetadata(t *testing.T) {
	w := newWorld(t)
	r := w.withRecords()
	ann, bob := w.made("ann"), w.made("bob")
	bystander := w.signIn("bob", bob)
	var ended []string
	for range 500 {
		w.pass(5 * time.Second)
		session := w.signIn("ann", ann)
		w.must(w.SignOut(t.Context(), session))
		w.must(w.SignOut(t.Context(), session))
		w.must(w.SignOut(t.Context(), "no session"))
		ended = append(ended, session)
		if n := r.count(w); n > 120 {
			t.Fatalf("%d records", n)
		}
	}
	for _, session := range ended {
		w.out(w.resumed(session))
	}
	w.in(w.resumed(bystander))
	w.pass(time.Second)
	w.in(w.resumed(w.signIn("ann", ann)))

	w.pass(25 * time.Hour)
	for range 40 {
		w.must(w.SignOut(t.Context(), w.signIn("bob", bob)))
	}
	if n := r.count(w); n != 40 {
		t.Errorf("%d records, want those of the last day", n)
	}
}
