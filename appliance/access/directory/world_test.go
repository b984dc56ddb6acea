package directory_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/access/directory"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A world is one node with the directory corp, and with a clock that the test moves.
type world struct {
	*directory.Directories
	*server
	t       *testing.T
	meta    *meta.Store
	demoted atomic.Int64
	ahead   atomic.Int64
	// meanwhile runs once, inside the next reading of the machine's clock.
	meanwhile atomic.Pointer[func()]
}

func newWorld(t *testing.T, users ...string) *world {
	t.Helper()
	w := &world{server: startServer(t, users...), t: t, meta: metatest.Open(t)}
	w.configure("corp", w.server, "[]")
	var err error
	w.Directories, err = directory.Open(directory.Config{
		Meta: w.meta, Log: slog.New(slog.DiscardHandler), Now: w.now, Leading: func() bool { return true },
		Record:  func(context.Context, string, string, string) {},
		Demoted: func(context.Context, string, meta.Account) { w.demoted.Add(1) },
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

// configure creates a directory. domains is a list in JSON.
func (w *world) configure(name string, s *server, domains string) {
	w.t.Helper()
	_, err := w.meta.PutResource(w.t.Context(), meta.Resource{
		Kind: resource.LDAPKind, Name: name,
		Doc: fmt.Appendf(nil, `{"spec": {"url": "ldap://%s", "insecure": true, "domains": %s}}`, s.listener.Addr(), domains),
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

// grant gives a role to each of these groups of corp.
func (w *world) grant(groups ...string) {
	w.t.Helper()
	for _, g := range groups {
		b := meta.Binding{Role: "registry-viewer", Kind: meta.SubjectGroup, Subject: "corp:" + g, On: "team"}
		if err := w.meta.Grant(w.t.Context(), b, ""); err != nil {
			w.t.Fatal(err)
		}
	}
}

// hasGroups checks the groups of an account.
func (w *world) hasGroups(name, want string) {
	w.t.Helper()
	if a, err := w.meta.Account(name); err != nil || strings.Join(a.Groups, " ") != want {
		w.t.Errorf("%s has the groups %q (%v), want %q", name, a.Groups, err, want)
	}
}

// reports checks that the test of a login mentions a text.
func (w *world) reports(name, want string) {
	w.t.Helper()
	r, err := w.Test(w.t.Context(), api.LDAPTest{User: name, Password: "right"}, nil)
	if err != nil || !strings.Contains(fmt.Sprint(r), want) {
		w.t.Errorf("the test of %s: %+v (%v), want %q", name, r, err, want)
	}
}
