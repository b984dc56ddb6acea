package keys

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/sites/centre"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A tokenWorld is one node in fake time. It stands in for the other nodes and for the clock.
type tokenWorld struct {
	*Rotator
	t *testing.T

	mu           sync.Mutex // guards the fields below
	behind, away []string
	doubt        error
	ahead        time.Duration
}

func newTokenWorld(t *testing.T) *tokenWorld {
	w, store := &tokenWorld{t: t}, metatest.Open(t)
	w.Rotator = New(Config{
		Log: slog.New(slog.DiscardHandler), Meta: store, Cluster: w, Clock: w, Activity: store.Changed,
		Centre: centre.New(centre.Config{Meta: store}),
	})
	return w
}

func (w *tokenWorld) Confirm(context.Context) error { return nil }

func (w *tokenWorld) Unconfirmed(context.Context) (reachable, away []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.behind, w.away
}

func (w *tokenWorld) Now() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Add(w.ahead)
}

func (w *tokenWorld) Before(age time.Duration) time.Time { return w.Now().Add(-age) }

func (w *tokenWorld) Doubt() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.doubt
}

// lead makes a change, and then runs a new leader for some minutes.
func (w *tokenWorld) lead(change func()) auth.TokenKeys {
	change()
	ctx, cancel := context.WithTimeout(w.t.Context(), 3*wait.IdleEvery)
	defer cancel()
	if err := w.Lead(ctx); err != nil {
		w.t.Fatal(err)
	}
	return w.stored()
}

func (w *tokenWorld) stored() auth.TokenKeys {
	keys, _, err := tokenKey{w.Rotator}.read()
	if err != nil {
		w.t.Fatal(err)
	}
	return keys
}

func (w *tokenWorld) rotate(ctx context.Context) api.KeyRotated {
	w.t.Helper()
	done, err := w.RotateKey(ctx, api.KeyRotation{Key: api.KeyToken}, "ann")
	if err != nil {
		w.t.Fatal(err)
	}
	return done
}

func TestNothingIsStoredBeforeTheFirstRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTokenWorld(t)
		w.lead(func() {})
		all, err := w.Keys(t.Context())
		if err != nil || len(all) == 0 || all[0].Phase != api.KeyInUse || !all[0].Rotated.IsZero() {
			t.Errorf("keys: %+v (%v)", all, err)
		}
		for name, want := range map[string]error{"tokens": api.ErrInvalid, api.KeyCentre: api.ErrConflict} {
			if _, err := w.RotateKey(t.Context(), api.KeyRotation{Key: name}, "ann"); !errors.Is(err, want) {
				t.Errorf("rotate %s: %v, want %v", name, err, want)
			}
		}
		if index, _ := w.Meta.Position(); index != 0 {
			t.Errorf("the log has %d entries", index)
		}
	})
}

func TestTheNextTokenKeyWaitsForAllReachableNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTokenWorld(t)
		w.behind = []string{"n2"}
		done := w.rotate(t.Context())
		if k := done.Keys[0]; k.Phase != api.KeyPublished || !slices.Equal(k.Awaited, w.behind) ||
			len(done.Remains) != 1 || !strings.Contains(done.Remains[0], "waits for n2") {
			t.Fatalf("result: %+v", done)
		}
		next := w.stored().Next.ID
		w.rotate(t.Context())
		if keys := w.lead(func() {}); keys.Current.ID != "" || keys.Next.ID != next {
			t.Fatalf("a repeated request, or the leader, has changed the keys: %+v", keys)
		}
		if keys := w.lead(func() { w.behind = nil }); keys.Current.ID != next || keys.Next != nil || len(keys.Retired) != 1 {
			t.Fatalf("the leader has not finished the rotation: %+v", keys)
		}

		w.away = []string{"n3"}
		ctx := outcome.WithWarnings(t.Context())
		done = w.rotate(ctx)
		if done.Remains != nil || done.Keys[0].Fingerprint == next || !strings.Contains(outcome.Warnings(ctx)[0], "n3") {
			t.Errorf("with an absent node: %+v, and the warnings %q", done, outcome.Warnings(ctx))
		}
	})
}

func TestARetiredTokenKeyOutlivesItsTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const year = 365 * 24 * time.Hour
		w := newTokenWorld(t)
		w.ahead = year
		w.rotate(t.Context())
		for _, c := range []struct {
			name    string
			ahead   time.Duration
			doubt   error
			retired int
		}{
			{"the clock was corrected", 0, nil, 1},
			{"a refresh token still lives", 90 * 24 * time.Hour, nil, 1},
			{"the clock is in doubt", 2 * year, errors.New("it has jumped"), 1},
			{"all tokens have expired", 91 * 24 * time.Hour, nil, 0},
		} {
			if keys := w.lead(func() { w.ahead, w.doubt = c.ahead, c.doubt }); len(keys.Retired) != c.retired {
				t.Fatalf("%s: %d retired keys, want %d", c.name, len(keys.Retired), c.retired)
			}
		}
	})
}

func TestAFreshTokenKeyEndsAllOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := newTokenWorld(t), t.Context()
		for range retiredMax {
			w.rotate(ctx)
		}
		if _, err := w.RotateKey(ctx, api.KeyRotation{Key: api.KeyToken}, "ann"); !errors.Is(err, api.ErrConflict) {
			t.Errorf("a rotation beyond the limit: %v", err)
		}
		before := w.stored()
		swaps, err := w.freshTokenKey()
		if err = errors.Join(err, w.Meta.SwapSecrets(ctx, swaps, "ann")); err != nil {
			t.Fatal(err)
		}
		if keys := w.stored(); keys.Current.ID == before.Current.ID || keys.Retired != nil {
			t.Errorf("keys: %+v", keys)
		}
		if err := w.Meta.SwapSecrets(ctx, swaps, "ann"); !errors.Is(err, meta.ErrConflict) {
			t.Errorf("an outdated change: %v", err)
		}
		swaps, err = w.freshCentreKey()
		remains, failed := w.centreRemains()
		if swaps != nil || remains != nil || err != nil || failed != nil {
			t.Errorf("without sites: %d changes (%v), and %q (%v)", len(swaps), err, remains, failed)
		}
	})
}
