package bundlecmd

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/remote"
)

// A spentQuota responds with 429 to requests for manifests. Its value is the header Retry-After.
type spentQuota string

func (q spentQuota) RoundTrip(r *http.Request) (*http.Response, error) {
	response := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody, Request: r}
	if strings.Contains(r.URL.Path, "/manifests/") {
		response.StatusCode = http.StatusTooManyRequests
		response.Header.Set("Retry-After", string(q))
	}
	return response, nil
}

func TestTheNoteSaysWhenToCreateTheNextBundle(t *testing.T) {
	cache := &bundle.ManifestCache{Dir: "/cache"}
	for _, c := range []struct {
		retryAfter spentQuota
		cache      *bundle.ManifestCache
		want       string
	}{
		{"21590", cache, "the rate limit of docker.io is reached. Create the next bundle in 6h, after "},
		{"", cache, "later. The registry gives no time"},
		{"21600", cache, "keep /cache, so that"},
		{"21600", nil, "may get no further, because this user has no cache directory"},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, err := remote.New(remote.Config{
				Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return c.retryAfter, nil },
			})
			if err != nil {
				t.Fatal(err)
			}
			if notes := rateLimitNotes(client, c.cache); notes != nil {
				t.Errorf("without a rate limit: %q", notes)
			}
			_, _, err = client.Tagged(t.Context(), remote.Repository{Name: "docker.io/library/app"}, "v1")
			if got := strings.Join(rateLimitNotes(client, c.cache), "\n"); !strings.Contains(got, c.want) {
				t.Errorf("after %v, the notes are %q, want %q", err, got, c.want)
			}
		})
	}
}
