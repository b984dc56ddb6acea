package auth_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
)

func TestTheSessionOfAClustersUserEndsUnderBothNames(t *testing.T) {
	w, _ := withNeighbour(t)
	w.withRecords()
	other := w.signIn("x", tokenOf("eve"))
	for _, name := range []string{"Bob", "kubernetes:bob"} {
		old := w.signIn("x", tokenOf("bob"))
		w.must(w.EndSessions(t.Context(), name))
		w.out(w.resumed(old))
		w.in(w.resumed(w.signIn("x", tokenOf("bob"))))
	}
	w.in(w.resumed(other))
}

func TestASessionWithoutAnEpochEndsByItsStart(t *testing.T) {
	w, _ := withNeighbour(t)
	w.withRecords()
	begin := func() (token, cookie string) {
		token, err := w.Sign(map[string]any{
			"iss": "skerry", "sub": "bob", "aud": host, "iat": w.now().Unix(), "exp": w.now().Add(time.Hour).Unix(),
			"use": "terminal", "kind": "User", "method": "certificate",
		})
		w.must(err)
		plain, err := json.Marshal(map[string]any{"began": w.now(), "used": w.now(), "bearer": tokenOf("bob")})
		w.must(err)
		return token, w.Seal("session", plain)
	}

	token, cookie := begin()
	w.in(w.bearer(token))
	w.in(w.resumed(cookie))
	w.pass(time.Second)
	w.must(w.EndSessions(t.Context(), "bob"))
	w.out(w.bearer(token))
	w.out(w.resumed(cookie))

	token, cookie = begin()
	w.in(w.bearer(token))
	w.in(w.resumed(cookie))
}

func TestEpochsDoNotFillTheMetadata(t *testing.T) {
	w := newWorld(t)
	w.withRecords()
	for n := range 30 {
		w.must(w.EndSessions(t.Context(), fmt.Sprint("user", n%3)))
	}
	wantRecords := func(want int) {
		t.Helper()
		if names, err := w.store.Secrets("sessionepoch/"); err != nil || len(names) != want {
			t.Errorf("%d records (%v), want %d", len(names), err, want)
		}
	}
	wantRecords(3)

	w.pass(auth.RefreshLife)
	w.must(w.EndSessions(t.Context(), "ann"))
	wantRecords(4)
	w.pass(auth.RefreshLife + time.Hour)
	w.must(w.EndSessions(t.Context(), "bob"))
	wantRecords(2)
}
