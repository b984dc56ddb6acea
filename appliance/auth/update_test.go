package auth_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

func pusher() meta.Binding { return meta.Binding{Role: "system:image-pusher", On: "team"} }

func TestAChangedRobotIsReadAlone(t *testing.T) {
	w := newWorld(t)
	for i := range 20 {
		w.made(fmt.Sprint("user", i))
		w.robot(fmt.Sprint("robot", i), 0, pusher())
	}
	other, old := w.robot("other", 0, pusher()), w.robot("ci", 0, pusher())
	w.in(w.bearer(old))

	w.must(w.store.DeleteToken(t.Context(), "ci", ""))
	secret := w.robot("ci", 0, meta.Binding{Role: "registry-viewer", On: "team"})
	w.out(w.bearer(old))
	w.wants(w.in(w.bearer(secret)), auth.Pull, "team/app", nil)
	w.wants(w.in(w.bearer(secret)), auth.Push, "team/app", auth.ErrDenied)
	w.wants(w.in(w.bearer(other)), auth.Push, "team/app", nil)
	if all, records := w.reads.Load(), w.records.Load(); all != 1 || records != 2 {
		t.Errorf("all was read %d times, and %d single records; want once, and the robot with its role", all, records)
	}
}

func TestARevokedRobotStaysOutAfterAFailedRead(t *testing.T) {
	w := newWorld(t)
	secret := w.robot("ci", 0, pusher())
	w.in(w.bearer(secret))
	w.must(w.store.DeleteToken(t.Context(), "ci", ""))
	w.failing.Store(true)
	if _, err := w.bearer(secret); !errors.Is(err, errBroken) {
		t.Errorf("login: %v, want the error of the source", err)
	}
	w.failing.Store(false)
	w.out(w.bearer(secret))
}

// A node that catches up applies many commands before the next request, or installs a snapshot.
func TestARevokedRobotIsOutOnANodeThatCatchesUp(t *testing.T) {
	for name, catchUp := range map[string]func(w *world){
		"few changes": func(w *world) {
			w.must(w.store.DeleteToken(w.t.Context(), "ci", ""))
			w.made("ann")
		},
		"more changes than are remembered": func(w *world) {
			w.must(w.store.DeleteToken(w.t.Context(), "ci", ""))
			for range 1100 {
				w.made("ann")
			}
		},
		"snapshot": func(w *world) {
			leader := newWorld(w.t)
			leader.made("ann")
			leader.made("bob")
			s, err := leader.store.Snapshot()
			w.must(err)
			f, err := os.Create(filepath.Join(w.t.TempDir(), "received.tmp"))
			w.must(err)
			_, err = s.WriteTo(f)
			w.must(errors.Join(err, f.Close(), s.Close()))
			w.must(w.store.Install(f.Name()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			secret := w.robot("ci", 0, pusher())
			issued := w.token(basic("ci", secret), scoped("repository:team/app:pull")).Token
			w.in(w.bearer(issued))
			catchUp(w)
			w.out(w.login("ci", secret))
			w.out(w.bearer(secret))
			w.out(w.bearer(issued))
		})
	}
}

func TestAnUpdatedPolicyEqualsACompiledOne(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	random := rand.New(rand.NewPCG(3, 4))
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	for round := range 300 {
		for range 1 + random.IntN(3) {
			name := pick("a", "A", "b", auth.GroupUnauthenticated)
			_, hash := auth.NewToken()
			b := meta.Binding{
				Role: pick("registry-viewer", "registry-editor"), On: pick("*", "team", "team/app", "t*"),
				Kind: meta.SubjectKind(pick("User", "Group", "Token")), Subject: name,
			}
			changes := []func() error{
				func() error { return w.store.PutAccount(ctx, meta.Account{Name: name, Groups: []string{b.On}}) },
				func() error { return w.store.SetPassword(ctx, name, hash, "") },
				func() error { return w.store.DeleteAccount(ctx, name, "") },
				func() error { return w.store.CreateToken(ctx, meta.Token{Name: name, Secret: hash}, []meta.Binding{b}) },
				func() error { return w.store.DeleteToken(ctx, name, "") },
				func() error { return w.store.Grant(ctx, b, "") },
				func() error { return w.store.Revoke(ctx, b, "") },
			}
			err := changes[random.IntN(len(changes))]()
			if !errors.Is(err, meta.ErrNotFound) && !errors.Is(err, meta.ErrConflict) {
				w.must(err)
			}
		}
		all, err := w.store.Access()
		w.must(err)
		if !w.Compiled(all) {
			t.Fatalf("round %d: the policy differs from %+v", round, all)
		}
	}
	if n := w.reads.Load(); n != 1 {
		t.Errorf("all was read %d times, want once", n)
	}
}
