package api_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// slow reports its progress, and ends when the caller has seen it.
type slow struct {
	api.Operator
	seen chan struct{}
}

func (s slow) Scrub(
	ctx context.Context, _ api.ScrubRequest, progress func(api.ScrubReport),
) (api.ScrubReport, error) {
	progress(api.ScrubReport{Blobs: 1})
	select {
	case <-s.seen:
		return api.ScrubReport{Blobs: 2}, nil
	case <-ctx.Done():
		return api.ScrubReport{}, ctx.Err()
	}
}

func (slow) Backup(_ context.Context, w io.Writer) error {
	_, _ = io.WriteString(w, "half")
	return errors.New("the disk is gone")
}

// TestWithinIsTheSender also checks that a caller sees the progress before the end, and when an answer broke off.
func TestWithinIsTheSender(t *testing.T) {
	op := slow{seen: make(chan struct{})}
	h := api.Handler(api.Config{
		Operator: op, Log: slog.New(slog.DiscardHandler), Audit: func(*http.Request, string, error) {},
		Admit: func(r *http.Request) (string, error) {
			if user, _, _ := r.BasicAuth(); user != "ann" || r.RemoteAddr != "192.0.2.7:1234" {
				return "", api.ErrForbidden
			}
			return "ann", nil
		},
	})
	r := httptest.NewRequest(http.MethodGet, "/console/", nil)
	r.RemoteAddr = "192.0.2.7:1234"
	var refused *api.Failure
	if err := api.Within(h, r).Check(t.Context(), nil); !errors.As(err, &refused) || refused.Code != http.StatusForbidden {
		t.Errorf("without a login: %v", err)
	}
	r.SetBasicAuth("ann", "secret")
	ann := api.Within(h, r)
	last, err := ann.Scrub(t.Context(), api.ScrubRequest{}, func(p api.ScrubReport) {
		if p.Blobs == 1 {
			close(op.seen)
		}
	})
	if err != nil || last.Blobs != 2 {
		t.Errorf("scrub: %+v, %v", last, err)
	}
	if err := ann.Backup(t.Context(), io.Discard); err == nil {
		t.Error("half an archive looks like a whole one")
	}
}

// prompt ends each action at once.
type prompt struct {
	api.Operator
	err error
}

func (p prompt) Reload(context.Context) (api.ReloadReport, error) { return api.ReloadReport{}, p.err }

func (p prompt) Check(context.Context, func(meta.Problem)) error { return p.err }

// Otherwise the page that follows a form can lack the change in its history.
func TestACallReturnsAfterItsActionIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, failure := range []error{nil, errors.New("the disk is gone")} {
			var records atomic.Int32
			h := api.Handler(api.Config{
				Operator: prompt{err: failure}, Log: slog.New(slog.DiscardHandler),
				Admit: func(*http.Request) (string, error) { return "ann", nil },
				Audit: func(*http.Request, string, error) {
					wait.For(t.Context(), time.Second)
					records.Add(1)
				},
			})
			ann := api.Within(h, httptest.NewRequest(http.MethodGet, "/console/", nil))

			_, err := ann.Reload(t.Context())
			if n := records.Load(); n != 1 || (err == nil) != (failure == nil) {
				t.Errorf("a call that fails with %v: %d records, %v", failure, n, err)
			}
			synctest.Sleep(time.Minute)
			records.Store(0)

			err = ann.Check(t.Context(), nil)
			if n := records.Load(); n != 1 || (err == nil) != (failure == nil) {
				t.Errorf("a stream that fails with %v: %d records, %v", failure, n, err)
			}
			synctest.Sleep(time.Minute)
		}
	})
}
