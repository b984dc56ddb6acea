package registry_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

func TestOnlyPullsOfClientsCount(t *testing.T) {
	w := newWorld(t)
	payload := []byte(`{"schemaVersion":2,"mediaType":"application/vnd.oci.image.index.v1+json","manifests":[]}`)
	w.do("PUT", "/v2/a/manifests/v1", payload, head{"Content-Type", "application/vnd.oci.image.index.v1+json"}).want(201)
	d := digest.FromBytes(payload)
	w.must(w.meta.SetQuotas(t.Context(), nil, "")) // so the registry does not wait for a day
	byTag, byDigest := "/v2/a/manifests/v1", "/v2/a/manifests/"+d.String()

	w.do("HEAD", byTag, nil, head{remote.HeadPoll, "true"}).want(200)
	w.do("HEAD", byTag, nil, head{"Cache-Control", "only-if-cached"}).want(200)
	w.do("GET", byTag, nil, head{"Cache-Control", "only-if-cached"}).want(200)
	w.do("GET", "/v2/a/manifests/v2", nil).want(404)
	own := httptest.NewRecorder()
	registry.Own(w.h).ServeHTTP(own, httptest.NewRequest(http.MethodGet, byTag, nil))
	if own.Code != 200 {
		t.Errorf("a request of the registry itself: status %d, want 200", own.Code)
	}
	w.wantPulls("v1", d, 0)
	w.do("GET", byTag, nil).want(200)
	w.do("GET", byDigest, nil).want(200)
	w.do("GET", byDigest, nil).want(200)
	w.wantPulls("v1", d, 3)
	w.wantPulls("", d, 3)

	// containerd's first pull counts once. So do all its later pulls of one period.
	w.do("HEAD", byTag, nil).want(200)
	w.do("GET", byDigest, nil).want(200)
	w.wantPulls("v1", d, 4)
	for n, path := range []string{byTag, byDigest} {
		w.do("HEAD", path, nil).want(200)
		w.do("HEAD", path, nil).want(200)
		w.wantPulls("v1", d, int64(5+n))
	}
}

func TestPullsAreAuditedIfWanted(t *testing.T) {
	for _, wanted := range []bool{false, true} {
		var got []string
		w := newWorld(t, func(c *registry.Config) {
			c.AuditPulls = wanted
			c.Audit = func(_ *http.Request, e registry.Event) {
				got = append(got, fmt.Sprint(e.Action, " ", e.Reference, " ", e.Status))
			}
		})
		w.pushImage("a", "v1")
		got = nil
		w.do("GET", "/v2/a/manifests/v1", nil).want(200)
		w.do("HEAD", "/v2/a/manifests/v1", nil).want(200)
		w.do("GET", "/v2/a/manifests/v2", nil).want(404)
		want := []string{"pull v1 200", "pull v2 404"}
		if !wanted {
			want = nil
		}
		if !slices.Equal(got, want) {
			t.Errorf("with AuditPulls %v: %q, want %q", wanted, got, want)
		}
	}
}

// wantPulls writes what was noted, and compares the pulls of an image in repository a.
func (w *world) wantPulls(tag meta.Tag, d digest.Digest, want int64) {
	w.t.Helper()
	ctx, stop := context.WithCancel(w.t.Context())
	stop()
	w.must(w.meta.Run(ctx))
	if p, err := w.meta.ImagePulls("a", tag, d); err != nil || p.Count != want {
		w.t.Errorf("%d pulls of %s@%s (%v), want %d", p.Count, tag, d, err, want)
	}
}
