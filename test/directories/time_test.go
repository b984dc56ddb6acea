//go:build directories

package directories_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/access/directory"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A lone is the logins of one node, in this process, with a clock that the test moves. No check runs.
type lone struct {
	*server
	store       *meta.Store
	directories *directory.Directories
	authority   *auth.Authority
	ahead       atomic.Int64
}

func newLone(t testing.TB, port int) *lone {
	s := startSlapd(t, port)
	s.hire("dev1")
	return loneAt(s, s.top, s.searcher)
}

// loneAt returns a node that searches below base, with an account that has the usual password.
func loneAt(s *server, base, searcher string) *lone {
	t := s.t
	l := &lone{server: s, store: metatest.Open(t)}
	ca, err := os.ReadFile(l.ca)
	must(t, err)
	for kind, doc := range map[string]string{
		resource.SecretKind:    `{"data": {"bindPassword": "UGFzc3cwcmQuc2VhcmNo"}}`,
		resource.ConfigMapKind: fmt.Sprintf(`{"data": {"ca.crt": %q}}`, ca),
		resource.LDAPKind: fmt.Sprintf(`{"spec": {"url": "ldaps://%s/%s", "bindDN": %q, "bindPassword": {"name": "corp"},
			"ca": {"name": "corp"}}}`, l.secure, base, searcher),
	} {
		k, _ := resource.KindOf(kind)
		_, err := l.store.PutResource(t.Context(),
			meta.Resource{Kind: kind, Namespace: k.Namespace, Name: "corp", Doc: []byte(doc)})
		must(t, err)
	}
	now := func() time.Time { return time.Now().Add(time.Duration(l.ahead.Load())).Round(0) }
	l.directories, err = directory.Open(directory.Config{
		Meta: l.store, Log: slog.New(slog.DiscardHandler), Now: now, Leading: func() bool { return false },
		Machine: func() time.Time { return time.Now().Add(time.Duration(l.ahead.Load())) },
		Record:  func(context.Context, string, string, string) {},
	})
	must(t, err)
	t.Cleanup(l.directories.Close)
	l.authority, err = auth.New(auth.Config{
		Source: l.store.DB, Key: make([]byte, 32), Now: now, Directories: l.directories,
	})
	must(t, err)
	return l
}

func (l *lone) pass(d time.Duration) { l.ahead.Add(int64(d)) }

func basic(name, password string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/v2/", nil)
	r.SetBasicAuth(name, password)
	return r
}

// tries logs dev1 in, and checks the result and the number of binds so far.
func (l *lone) tries(password string, want error, binds int) {
	l.t.Helper()
	if _, err := l.authority.Authenticate(basic("dev1", password)); !errors.Is(err, want) || l.binds("dev1") != binds {
		l.t.Fatalf("%v after %d binds, want %v after %d", err, l.binds("dev1"), want, binds)
	}
}

func TestALoginIsKnownForAnHourAndKeptFor30Days(t *testing.T) {
	t.Parallel()
	l, right := newLone(t, 26391), passwordOf("dev1")
	l.tries(right, nil, 1)
	l.pass(45 * time.Minute)
	l.tries(right, nil, 1)
	l.pass(15 * time.Minute)
	l.renews(right)
	l.tries(right, nil, 2)
	l.kill()
	l.pass(719 * time.Hour)
	l.tries(right, nil, 2)
	l.tries("not remembered", auth.ErrUnavailable, 2)
	l.pass(time.Hour)
	l.tries(right, auth.ErrUnavailable, 2)
}

// renews logs dev1 in, and waits until the directory has accepted the login again.
func (l *lone) renews(password string) {
	before := l.directories.Status()[0].Until
	eventually(l.t, "a new bind", func() error {
		_, err := l.authority.Authenticate(basic("dev1", password))
		if err != nil || l.directories.Status()[0].Until.Equal(before) {
			return fmt.Errorf("no bind yet: %w", err)
		}
		return nil
	})
}

func TestALateNoEndsARememberedLogin(t *testing.T) {
	t.Parallel()
	l, right := newLone(t, 26393), passwordOf("dev1")
	l.tries(right, nil, 1)
	l.changePassword(l.dn("dev1"))
	l.pass(time.Hour)
	must(t, l.process.Process.Signal(syscall.SIGSTOP))
	l.tries(right, nil, 1)
	must(t, l.process.Process.Signal(syscall.SIGCONT))
	eventually(t, "the answer of the directory", func() error {
		if s := l.directories.Status()[0]; s.Remembered > 0 {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	l.kill()
	l.pass(time.Minute)
	l.tries(right, auth.ErrUnavailable, 2)
}

func TestTheLimitsOnWrongPasswordsEnd(t *testing.T) {
	t.Parallel()
	l := newLone(t, 26395)
	l.tries("old", auth.ErrBadCredentials, 1)
	for range 15 {
		l.tries("old", auth.ErrBadCredentials, 1)
	}
	if n := strings.Count(l.log(), "(uid=dev1)"); n > 8 { // more than 1 only on a slow machine
		t.Errorf("%d searches for 16 requests with an old password", n)
	}
	l.pass(2 * time.Minute)
	l.tries("second", auth.ErrBadCredentials, 2)
	l.tries("third", auth.ErrBadCredentials, 3)
	if _, err := l.authority.Authenticate(basic("dev1", passwordOf("dev1"))); !errors.As(err, new(*auth.LimitError)) {
		t.Errorf("after three wrong passwords: %v", err)
	}
	l.pass(30 * time.Minute)
	l.tries(passwordOf("dev1"), nil, 4)
	l.pass(23 * time.Hour)
	l.tries("old", auth.ErrBadCredentials, 4)
	l.pass(time.Hour)
	l.tries("old", auth.ErrBadCredentials, 5)
}

// Each spelling of a name has its own limit on guesses, so only a remembered spelling may pass the limit of the entry.
func TestOtherSpellingsGiveNoFurtherGuesses(t *testing.T) {
	t.Parallel()
	l, right := newLone(t, 26401), passwordOf("dev1")
	l.tries(right, nil, 1)
	l.pass(time.Hour)
	for i := range 3 {
		l.tries(fmt.Sprint("guess", i), auth.ErrBadCredentials, 2+i)
	}
	for _, password := range []string{"one more", right} {
		if _, err := l.authority.Authenticate(basic(`x\dev1`, password)); !errors.As(err, new(*auth.LimitError)) {
			t.Errorf("%q with another spelling: %v, want the limit", password, err)
		}
	}
	l.renews(right)
}

func TestManySpellingsOfAGroupPushNoOlderRoleOut(t *testing.T) {
	t.Parallel()
	l := newLone(t, 26399)
	grant := func(group, on string) {
		b := meta.Binding{Role: "registry-editor", Kind: meta.SubjectGroup, Subject: group, On: on}
		must(t, l.store.Grant(t.Context(), b, ""))
	}
	grant("corp:old hands", "team")
	granted := time.Now().UnixMilli()
	eventually(t, "the next millisecond", func() error {
		if time.Now().UnixMilli() == granted {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	for i := range 100 {
		grant("corp:CN=Old Hands,"+strings.Repeat(" ", i)+l.top, "other")
	}
	p, err := l.authority.Authenticate(basic("dev1", passwordOf("dev1")))
	must(t, err)
	if err := p.Allow(t.Context(), auth.Push, "team/app"); err != nil || len(p.Groups) != 100 {
		t.Errorf("%v, with %d groups", err, len(p.Groups))
	}
}

func TestADirectoryCannotHaveThePrefixOfTheOIDCIssuer(t *testing.T) {
	t.Parallel()
	doc, err := resource.Decode([]byte(`{"apiVersion": "skerry.dev/v1", "kind": "LDAPIdentityProvider",
		"metadata": {"name": "corp"}, "spec": {"url": "ldaps://127.0.0.1:1"}}`))
	must(t, err)
	db := metatest.Open(t).DB
	if directory.CheckObject(db, "Corp:", doc) == nil || directory.CheckObject(db, "corporate:", doc) != nil {
		t.Error("want a refusal for Corp: only")
	}
}

// BenchmarkKnownLogin compares the cost of a request with a known password.
func BenchmarkKnownLogin(b *testing.B) {
	l := newLone(b, 26397)
	hash, err := auth.HashPassword(passwordOf("local1"))
	must(b, err)
	must(b, l.store.PutAccount(b.Context(), meta.Account{Name: "local1", Secret: hash}))
	for _, name := range []string{"local1", "dev1"} {
		r := basic(name, passwordOf(name))
		_, err := l.authority.Authenticate(r)
		must(b, err)
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := l.authority.Authenticate(r); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
