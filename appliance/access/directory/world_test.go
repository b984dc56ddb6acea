package directory_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/access/directory"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A world is one node with the directory corp, and with a clock that the test moves.
type world struct {
	*directory.Directories
	*server
	t     *testing.T
	meta  *meta.Store
	ahead atomic.Int64
	// meanwhile runs once, inside the next reading of the machine's clock.
	meanwhile atomic.Pointer[func()]
}

func newWorld(t *testing.T, users ...string) *world {
	t.Helper()
	w := &world{server: startServer(t, users...), t: t, meta: metatest.Open(t)}
	_, err := w.meta.PutResource(t.Context(), meta.Resource{
		Kind: resource.LDAPKind, Name: "corp",
		Doc: fmt.Appendf(nil, `{"spec": {"url": "ldap://%s", "insecure": true}}`, w.listener.Addr()),
	})
	if err != nil {
		t.Fatal(err)
	}
	w.Directories, err = directory.Open(directory.Config{
		Meta: w.meta, Log: slog.New(slog.DiscardHandler), Now: w.now, Leading: func() bool { return true },
		Record: func(context.Context, string, string, string) {},
		Machine: func() time.Time {
			if f := w.meanwhile.Swap(nil); f != nil {
				(*f)()
			}
			return w.now()
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Close)
	return w
}

func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }

func (w *world) pass(d time.Duration) { w.ahead.Add(int64(d)) }

// login logs a user in, and returns the number of binds that this has caused. A remembered login does not wait long for
// the directory, so login does that.
func (w *world) login(name, password string) (binds int, err error) {
	w.change(func() { w.binds = 0 })
	_, err = w.Login(w.t.Context(), name, password)
	w.AwaitFlights()
	w.change(func() { binds = w.binds })
	return binds, err
}

// tries checks the result of a login, and its binds.
func (w *world) tries(name, password string, want error, wantBinds int) {
	w.t.Helper()
	if binds, err := w.login(name, password); !errors.Is(err, want) || binds != wantBinds {
		w.t.Fatalf("%s with %q: %v after %d binds, want %v after %d", name, password, err, binds, want, wantBinds)
	}
}

// stopped returns why an account cannot be used, or "".
func (w *world) stopped(name string) string {
	w.t.Helper()
	a, err := w.meta.Account(name)
	if err != nil {
		w.t.Fatal(err)
	}
	m, _ := auth.MemberOf(a)
	return m.Stopped
}
