package bundle_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/remote"
)

// These stand in the place of a status: the connection is reset before the answer, or in its body, or it is refused.
const reset, cut, refused = -1, -2, -3

// A flaky transport reaches a site without a network, so that it works in fake time.
type flaky struct {
	site    *site
	failure func(*http.Request) int // 0 lets the site answer
}

func (f flaky) RoundTrip(r *http.Request) (*http.Response, error) {
	w, failure := httptest.NewRecorder(), f.failure(r)
	switch {
	case failure == reset:
		return nil, syscall.ECONNRESET
	case failure == refused:
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	case failure > 0:
		w.WriteHeader(failure)
	default:
		to := httptest.NewRequest(r.Method, r.URL.String(), nil)
		to.Header = r.Header
		f.site.app.ServeHTTP(w, to)
	}
	answer := w.Result()
	if answer.Request = r; failure == cut {
		answer.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
	}
	return answer, nil
}

// create makes a bundle in fake time. All hosts are the site.
func (f flaky) create(dir string, images ...string) (err error) {
	synctest.Test(f.site.t, func(t *testing.T) {
		var client *remote.Client
		if client, err = remote.New(remote.Config{
			Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return f, nil },
		}); err == nil {
			c := bundle.Creator{From: bundle.Registries{Client: client}}
			_, err = c.Create(t.Context(), dir, request(images...))
		}
	})
	return err
}

func TestShortFailuresDoNotEndABundle(t *testing.T) {
	near := newSite(t)
	near.push("a", "1", 1, nil, 100)
	for _, failure := range []int{reset, cut, refused, http.StatusBadGateway, http.StatusTooManyRequests} {
		var asked sync.Map
		twice := flaky{near, func(r *http.Request) int {
			n, _ := asked.LoadOrStore(r.Method+r.URL.Path, new(atomic.Int64))
			if n.(*atomic.Int64).Add(1) <= 2 {
				return failure
			}
			return 0
		}}
		if err := twice.create(t.TempDir(), "r.test/a:*"); err != nil {
			t.Errorf("failure %d: %v", failure, err)
		}
	}
}

func TestOneImageNeverEndsABundle(t *testing.T) {
	near := newSite(t)
	bad, good := near.push("a", "1", 1, nil, 100), near.push("a", "2", 2, nil, 200)
	for _, c := range []struct {
		part    string // of the URL
		failure int
		images  string
	}{
		{"manifests/1", http.StatusNotFound, "r.test/a:1 r.test/a:2"},
		{"manifests/1", http.StatusBadGateway, "r.test/a:1 r.test/a:2"},
		{"manifests/" + bad.Digest.String(), reset, "r.test/a:*"},
		{"referrers/" + bad.Digest.String(), http.StatusServiceUnavailable, "r.test/a:*"},
		{bad.blobs[0].Digest.String(), http.StatusInternalServerError, "r.test/a:*"},
		{bad.blobs[0].Digest.String(), http.StatusForbidden, "r.test/a:*"},
		{bad.blobs[0].Digest.String(), cut, "r.test/a:*"},
		{"dead.test", refused, "dead.test/a:1 r.test/a:2"},
	} {
		dir, lacking := t.TempDir(), new(bundle.LackingError)
		err := flaky{near, func(r *http.Request) int {
			if strings.Contains(r.URL.String(), c.part) {
				return c.failure
			}
			return 0
		}}.create(dir, strings.Fields(c.images)...)
		if !errors.As(err, &lacking) || len(lacking.Images) != 1 || !strings.Contains(lacking.Images[0], "/a:1: ") {
			t.Errorf("%+v: %v", c, err)
			continue
		}
		b, err := bundle.Open(dir, nil)
		near.must(err)
		if all := b.Index.Repositories; len(all) != 1 || len(all[0].Manifests) != 1 ||
			all[0].Manifests[0].Digest != good.Digest {
			t.Errorf("%+v: the bundle has %+v", c, all)
		}
	}
}

// Leaving the images out would throw away what has come.
func TestABundleStaysUnfinishedWhileItsRegistryOrItsOnlyImageFails(t *testing.T) {
	near := newSite(t)
	near.push("a", "1", 1, nil, 100)
	near.push("a", "2", 2, nil, 200)
	for image, whole := range map[string]bool{"r.test/a:*": true, "r.test/a:1": false} {
		var down atomic.Bool
		dir := t.TempDir()
		err := flaky{near, func(r *http.Request) int {
			if strings.Contains(r.URL.Path, "/blobs/") || down.Load() {
				down.Store(whole)
				return http.StatusBadGateway
			}
			return 0
		}}.create(dir, image)
		if err == nil || errors.As(err, new(*bundle.LackingError)) {
			t.Errorf("%s: %v", image, err)
		}
		near.must(flaky{near, func(*http.Request) int { return 0 }}.create(dir, image))
	}
}

func TestOneFailureDoesNotLoseTheTagOfAPin(t *testing.T) {
	near, dir, failed := newSite(t), t.TempDir(), false
	pinned := near.push("a", "1", 1, nil, 100)
	near.must(flaky{near, func(r *http.Request) int {
		if strings.HasSuffix(r.URL.Path, "/manifests/1") && !failed {
			failed = true
			return http.StatusServiceUnavailable
		}
		return 0
	}}.create(dir, "r.test/a:1@"+pinned.Digest.String()))

	b, err := bundle.Open(dir, nil)
	near.must(err)
	if current := b.Index.Repositories[0].Manifests[0].Current; !failed || !slices.Equal(current, []string{"1"}) {
		t.Errorf("the request has failed: %t; the current tags are %q", failed, current)
	}
}
