package registry_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// deniedOrigins is a cache whose lookups all fail with err.
type deniedOrigins struct {
	fetchless
	err error
}

func (o deniedOrigins) Refresh(*http.Request, meta.RepoName, meta.Tag) (time.Duration, error) {
	return 0, o.err
}

func (o deniedOrigins) Manifest(*http.Request, meta.RepoName, meta.Tag, digest.Digest) error {
	return o.err
}

// RoundTrip implements [http.RoundTripper] without a network.
func (w *world) RoundTrip(r *http.Request) (*http.Response, error) {
	recorder, received := httptest.NewRecorder(), r.Clone(r.Context())
	received.Body = http.NoBody
	w.h.ServeHTTP(recorder, received)
	response := recorder.Result()
	response.Request = r
	return response, nil
}

// downstream returns the client with which another Skerry reads this registry, as up.test.
func (w *world) downstream() *remote.Client {
	client, err := remote.New(remote.Config{
		Name: "skerry-bundle", Transport: func(string, bool, bool) (http.RoundTripper, error) { return w, nil },
	})
	w.must(err)
	return client
}

// pullError returns the error that another registry gets when it pulls the tag v1.
func (w *world) pullError(repo string) error {
	_, _, err := w.downstream().Tagged(w.t.Context(), remote.Repository{Name: "up.test/" + repo}, "v1")
	return err
}

func TestACacheGivesTheDenialOfItsUpstream(t *testing.T) {
	for state, reason := range map[admission.State]string{
		admission.Failed: "has failed the vulnerability gate", admission.Blocked: "is blocked: incident",
	} {
		upstream := newWorld(t, func(c *registry.Config) { c.Auth = &exempt{} })
		if d := upstream.pushFailed("prod/app"); state == admission.Blocked {
			admissiontest.Block(t, upstream.meta, d)
		}
		w := newWorld(t, func(c *registry.Config) { c.Origins = deniedOrigins{err: upstream.pullError("prod/app")} })
		w.pushImage("docker.io/prod/app", "cached")
		cached := w.do("GET", "/v2/docker.io/prod/app/manifests/cached", nil).want(200)
		denied := w.do("GET", "/v2/docker.io/prod/app/manifests/new", nil).want(403, "DENIED")
		denied.wantHead(admission.Header, string(state))
		for _, text := range []string{cached.header.Get("Warning"), denied.header.Get("Warning"), string(denied.body)} {
			if !strings.Contains(text, reason) || strings.Contains(text, "check the name") {
				t.Errorf("got %s, want only the reason %q", text, reason)
			}
		}
	}
}

func TestAWaitingImageIsNoOutageOfTheUpstream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(c *registry.Config) { c.Auth = &exempt{} })
		admissiontest.Gate(t, w.meta, "prod/*")
		w.pushImage("prod/app", "v1")
		client, began := w.downstream(), time.Now()
		_, _, err := client.Tagged(t.Context(), remote.Repository{Name: "up.test/prod/app"}, "v1")
		const releasedTimeout = 15 * time.Second
		if took := time.Since(began); took >= releasedTimeout || !strings.Contains(fmt.Sprint(err), "waits for its") {
			t.Errorf("got %v after %v, want the verdict within %v", err, took, releasedTimeout)
		}
		if outage, failing := client.Outage("up.test"); failing {
			t.Errorf("got the outage %+v", outage)
		}
	})
}
