package remote_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
)

// After a delta has failed again and again, the whole layer gets one attempt at once. It gets no more, because the rest
// of the delta costs less when the outage is over.
func TestAFailingDeltaDoesNotPauseItsLayer(t *testing.T) {
	for name, failing := range map[string]string{"only the delta fails": "?deltas=", "all blobs fail": "/blobs/"} {
		var whole atomic.Int64
		f := &fake{first: func(r *http.Request) answer {
			if r.URL.Path == "/v2/" {
				return says(http.StatusOK, "", remote.HeadDeltas, "1")
			}
			if strings.Contains(r.URL.Path, "/blobs/") && r.URL.RawQuery == "" {
				whole.Add(1)
			}
			if strings.Contains(r.URL.String(), failing) {
				return says(http.StatusBadGateway, "")
			}
			return nil
		}}
		withFake(t, name, f, func(t *testing.T, c *remote.Client, r remote.Repository) {
			if err := insist(t.Context(), c, r, "1"); err != nil {
				t.Fatal(err)
			}
			q := remote.DeltaRequest{Format: "1", Layer: digest.FromString("new"), Old: []digest.Digest{digest.FromString("")}}
			var err error
			for retry, again := new(remote.Retry), true; again; again = retry.Resume(t.Context(), 0, err) {
				_, err = c.Delta(t.Context(), r, q, -1)
			}
			began := time.Now()
			for retry, again := new(remote.Retry), true; again; again = retry.Resume(t.Context(), 0, err) {
				_, _, err = c.Blob(t.Context(), r, q.Layer, 0, -1)
			}
			if (err == nil) != (failing == "?deltas=") || whole.Load() != 1 || time.Since(began) > 0 {
				t.Errorf("%d requests for the layer in %v: %v", whole.Load(), time.Since(began), err)
			}
		})
	}
}
