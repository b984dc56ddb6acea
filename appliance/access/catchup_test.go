package access_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A laggingNode gets a role of the user ann only when it catches up.
type laggingNode struct {
	access.Control
	request *http.Request // of ann
	role    string        // "" if there is no leader
	err     error
	calls   int
}

func newLaggingNode(t *testing.T) *laggingNode {
	t.Helper()
	store, now := metatest.Open(t), time.Now()
	n := &laggingNode{request: httptest.NewRequest(http.MethodGet, "/", nil)}
	secret, hash := auth.NewSecret()
	n.request.SetBasicAuth("ann", secret)
	authority, err := auth.New(auth.Config{
		Source: store, Key: make([]byte, 32), Now: func() time.Time { return now },
		CatchUp: func(ctx context.Context) (bool, error) {
			if n.calls++; n.role == "" {
				return n.err == nil, n.err
			}
			return false, store.Grant(ctx, meta.Binding{Role: n.role, Kind: meta.SubjectUser, Subject: "ann", On: "*"}, "")
		},
	})
	if err := errors.Join(err, store.PutAccount(t.Context(), meta.Account{Name: "ann", Secret: hash})); err != nil {
		t.Fatal(err)
	}
	n.Authority = authority
	return n
}

func TestTheAPICatchesUpBeforeItDenies(t *testing.T) {
	for name, admit := range map[string]func(*access.Control, *http.Request) (string, error){
		"control": (*access.Control).Admits, "metrics": (*access.Control).Scrapes,
		"images": func(a *access.Control, r *http.Request) (string, error) {
			v, err := a.Views(r)
			if err == nil && !v.Admin {
				err = api.ErrForbidden
			}
			return "", err
		},
	} {
		n := newLaggingNode(t)
		want := func(when string, want error, calls int) {
			t.Helper()
			n.calls = 0
			if _, err := admit(&n.Control, n.request); !errors.Is(err, want) || n.calls != calls {
				t.Errorf("%s, %s: %v after %d calls, want %v after %d", name, when, err, n.calls, want, calls)
			}
		}
		want("without a leader", api.ErrForbidden, 1)
		n.err = context.DeadlineExceeded
		want("behind the leader", api.ErrUnsure, 1)
		n.role = "cluster-admin"
		want("with a new role", nil, 1)
		want("with a known role", nil, 0)
	}
}

func TestAStrangerCatchesUpOnlyWithinALimit(t *testing.T) {
	n := newLaggingNode(t)
	for range 150 {
		if _, err := n.Views(httptest.NewRequest(http.MethodGet, "/", nil)); !errors.Is(err, api.ErrUnauthorized) {
			t.Fatal(err)
		}
	}
	if _, err := n.Views(n.request); err != nil || n.calls != 101 {
		t.Errorf("%d calls, want 100 for the stranger and one for ann: %v", n.calls, err)
	}
}
