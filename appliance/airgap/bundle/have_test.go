package bundle_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// A distantSite answers each request after one second of fake time.
type distantSite struct {
	*site
	mu       sync.Mutex // guards requests
	requests map[string]int
}

func (s *distantSite) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	s.requests[r.Method+" "+r.URL.Path]++
	s.mu.Unlock()

	<-time.After(time.Second)
	w := httptest.NewRecorder()
	s.app.ServeHTTP(w, httptest.NewRequest(r.Method, r.URL.String(), nil))
	return w.Result(), nil
}

// haveFromAfar returns the list of a site, its round trips, and how often it has sent each request.
func haveFromAfar(t *testing.T, s *site) (h bundle.Have, trips int, requests map[string]int) {
	far := &distantSite{site: s, requests: map[string]int{}}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var err error
		if h, err = (bundle.Target{HTTP: &http.Client{Transport: far}, Base: "http://far"}).Have(t.Context()); err != nil {
			t.Fatal(err)
		}
		trips = int(time.Since(began) / time.Second)
	})
	return h, trips, far.requests
}

func TestHaveSendsItsRequestsSideBySide(t *testing.T) {
	t.Parallel()
	const images = 32
	for _, repositories := range []int{1, images} {
		s := newSite(t)
		var want []digest.Digest
		for n := range images {
			for _, b := range s.push(fmt.Sprint("app", n%repositories), fmt.Sprint("v", n), uint64(n), nil, 10).blobs {
				want = append(want, b.Digest)
			}
		}
		// With this blob, each tag of the repository may be a catalog.
		s.put("app0", "artifact", ocitest.New(ocitest.NewBlob(ocispec.MediaTypeEmptyJSON, "{}")))
		want = append(want, ocispec.DescriptorEmptyJSON.Digest)
		slices.Sort(want)

		h, trips, _ := haveFromAfar(t, s)
		if !slices.Equal(h.Blobs, want) || len(h.Skipped) > 0 || trips > 2*images {
			t.Errorf("%d repositories: %d of %d blobs after %d round trips, skipped %v",
				repositories, len(h.Blobs), len(want), trips, h.Skipped)
		}
	}
}

func TestHaveReadsAnImageOnceForAllItsTags(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for n := range 12 {
		s.push("app", fmt.Sprint("v", n), 1, nil, 10)
	}

	_, _, requests := haveFromAfar(t, s)
	for request, count := range requests {
		if count > 1 {
			t.Errorf("%s was sent %d times", request, count)
		}
	}
}

func TestHaveNeverTakesAFailureForAnAbsentBlob(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var last image
	for n := range 12 {
		last = s.push(fmt.Sprint("app", n), "v1", uint64(n), nil, 10)
	}

	for _, path := range []string{
		"tags/list", "manifests/v1", "manifests/" + last.Digest.String(), "blobs/" + last.blobs[0].Digest.String(),
	} {
		for _, status := range []int{http.StatusInternalServerError, http.StatusForbidden} {
			s.answer(func(w http.ResponseWriter, r *http.Request) bool {
				fails := r.URL.Path == "/v2/app11/"+path
				if fails {
					w.WriteHeader(status)
				}
				return fails
			})

			h, err := s.target().Have(t.Context())
			named := len(h.Skipped) == 1 && strings.HasPrefix(h.Skipped[0].Name, "app11")
			if denied := status == http.StatusForbidden; named != denied || (err == nil) != denied {
				t.Errorf("%s with status %d: %v, skipped %v", path, status, err, h.Skipped)
			}
		}
	}
}
