package object

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore/object/backend"
)

// A signer refuses to sign while it has an error.
type signer struct {
	backend.Failing
	asked int
	takes time.Duration
}

func (s *signer) RedirectURL(*http.Request, string) (string, error) {
	s.asked++
	time.Sleep(s.takes) //nolint:forbidigo // of the test's own clock
	return "https://store.example/x", s.Err
}

// Reading needs no right to sign.
func TestAStoreThatSignsNothingIsNotAskedEachTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		d := &signer{Err: errors.New("403 signBlob")}
		s := &Store{log: slog.New(slog.NewTextHandler(&log, nil)), cfg: Config{}.withDefaults()}
		s.backend = failingClient(d.Err)
		s.backend.StorageDriver = d
		s.probed.Store(true)
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		for range 30 { // minutes
			if to := s.TryRedirect(r, digest.FromString("x")); to != "" {
				t.Errorf("redirected to %q", to)
			}
			time.Sleep(time.Minute) //nolint:forbidigo // of the test's own clock
		}
		if d.asked != 3 || s.RedirectErr() == nil || strings.Count(log.String(), "signBlob") != 1 {
			t.Errorf("asked %d times in half an hour; status has %v; log:\n%s", d.asked, s.RedirectErr(), &log)
		}
		d.Err = nil
		if to := s.TryRedirect(r, digest.FromString("x")); to == "" || s.RedirectErr() != nil {
			t.Errorf("with the right to sign: %q, %v", to, s.RedirectErr())
		}
		d.takes = time.Hour
		begun := time.Now()
		if to := s.TryRedirect(r, digest.FromString("x")); to != "" || time.Since(begun) > time.Minute {
			t.Errorf("a service that does not answer: %q after %s", to, time.Since(begun))
		}
		time.Sleep(d.takes) //nolint:forbidigo // of the test's own clock
	})
}
