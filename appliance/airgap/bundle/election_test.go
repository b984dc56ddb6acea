package bundle_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/remote"
)

// An electingRegistry rejects all writes until a time.
type electingRegistry struct {
	until        time.Time
	advice, text string
}

func (e electingRegistry) RoundTrip(r *http.Request) (*http.Response, error) {
	var received int64
	if r.Body != nil {
		received, _ = io.Copy(io.Discard, r.Body)
	}
	w := httptest.NewRecorder()
	switch {
	case r.Method == http.MethodHead:
		w.WriteHeader(http.StatusNotFound)
	case received != r.ContentLength:
		w.WriteHeader(http.StatusBadRequest)
	case time.Now().Before(e.until):
		w.Header().Set(remote.HeaderRetry, e.advice)
		http.Error(w, e.text, http.StatusServiceUnavailable)
	default:
		w.WriteHeader(http.StatusCreated)
	}
	return w.Result(), nil
}

func openX(int64) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("x")), nil }

func TestAPushIsRepeatedOnlyAfterAnElection(t *testing.T) {
	const electing = "it has no quorum or is electing a leader"
	blob := ocispec.Descriptor{Digest: digest.FromString("x"), Size: 1}
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			advice, text  string
			lasts, within time.Duration
		}{
			{"true", "", 5 * time.Second, 6 * time.Second},
			{"", electing, time.Second, 0}, // 1.6.0
			{"true", electing, time.Hour, 30 * time.Second},
			{"false", electing, time.Second, 0},
			{"", "the disk has failed", time.Second, 0},
		} {
			for name, push := range map[string]func(bundle.Target) error{
				"blob":     func(to bundle.Target) error { return to.PushBlob(t.Context(), "app", blob, openX) },
				"manifest": func(to bundle.Target) error { return to.PushManifest(t.Context(), "app", "v1", []byte("{}")) },
			} {
				begun := time.Now()
				over := electingRegistry{begun.Add(c.lasts), c.advice, c.text}
				err := push(bundle.Target{HTTP: &http.Client{Transport: over}, Base: "http://registry.test"})
				if took := time.Since(begun); (err == nil) != (c.lasts < c.within) || took > c.within {
					t.Errorf("%s, %+v: %v after %v", name, c, err, took)
				}
			}
		}
	})
}
