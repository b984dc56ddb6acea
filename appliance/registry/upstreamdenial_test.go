package registry_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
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

// pullError returns the error that another registry gets when it pulls the tag v1.
func (w *world) pullError(repo string) error {
	server := httptest.NewServer(w.h)
	defer server.Close()
	client, err := remote.New(remote.Config{
		Name: "cache", Agent: "skerry/test", Ours: func(string) bool { return false },
		Transport: func(string, bool, bool) (http.RoundTripper, error) { return server.Client().Transport, nil },
	})
	w.must(err)
	from := remote.Repository{Name: server.Listener.Addr().String() + "/" + repo, Insecure: true}
	_, _, err = client.Tagged(w.t.Context(), from, "v1")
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
