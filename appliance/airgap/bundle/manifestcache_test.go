package bundle_test

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
)

// A meteredHub is a registry that counts downloads of manifests against a quota, together with one user's cache.
type meteredHub struct {
	ocitest.Origin
	t        *testing.T
	images   []string
	cacheDir string
	cacheMax int64

	left   atomic.Int64
	spent  http.Header // of a 429
	always http.Header // of all responses
	denied bool
	limits map[string]time.Time // after the last bundle
}

// newMeteredHub returns a hub whose images have three manifests each. Every second image is listed by digest.
func newMeteredHub(t *testing.T, images int) *meteredHub {
	t.Helper()
	h := &meteredHub{t: t, cacheDir: filepath.Join(t.TempDir(), "cache"), cacheMax: 1 << 20}
	for i := range images {
		repo := fmt.Sprint("vendor/part", i)
		image := h.Add(repo, "v1", ocitest.NewIndex(repo))
		h.images = append(h.images, "hub.example/"+repo+[]string{"@" + image.Digest.String(), ":v1"}[i%2])
	}
	return h
}

func (h *meteredHub) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	maps.Copy(w.Header(), h.always)
	switch isManifest := strings.Contains(r.URL.Path, "/manifests/"); {
	case isManifest && h.denied && strings.Contains(r.URL.Path, "sha256:"):
		w.WriteHeader(http.StatusForbidden)
	case isManifest && r.Method == http.MethodGet && h.left.Add(-1) < 0:
		maps.Copy(w.Header(), h.spent)
		w.WriteHeader(http.StatusTooManyRequests)
	default:
		to := httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), nil)
		to.Header = r.Header
		h.ServeHTTP(w, to)
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

// create renews the quota, and creates a bundle as a new process does. It returns how many manifests were downloaded.
func (h *meteredHub) create(quota int64, images ...string) (downloads int, err error) {
	h.left.Store(quota)
	client, err := remote.New(remote.Config{
		Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return h, nil },
	})
	if err != nil {
		return 0, err
	}
	cache := &bundle.ManifestCache{Dir: h.cacheDir, BytesMax: h.cacheMax}
	c := bundle.Creator{From: bundle.Registries{Client: client, Manifests: cache}}
	_, err = c.Create(h.t.Context(), h.t.TempDir(), bundle.Request{Images: images, PartSize: 1 << 20})
	h.limits = client.RateLimits()
	return h.Counts().Manifests, err
}

func (h *meteredHub) wantDownloads(want int, images ...string) {
	h.t.Helper()
	if got, err := h.create(1000, images...); got != want || err != nil || len(h.limits) > 0 {
		h.t.Errorf("%d downloads, want %d; %v; rate limits: %v", got, want, err, h.limits)
	}
}

func (h *meteredHub) files() []string {
	files, _ := filepath.Glob(filepath.Join(h.cacheDir, "*")) // the pattern is valid
	return files
}

func TestEachBundleGetsFurtherThanTheQuota(t *testing.T) {
	for name, c := range map[string]struct {
		spent   http.Header
		renewal time.Duration
	}{
		"seconds":     {http.Header{"Retry-After": {"21600"}}, 6 * time.Hour},
		"a date":      {http.Header{"Retry-After": {"Sun, 02 Jan 2000 00:00:00 GMT"}}, 24 * time.Hour},
		"a period":    {http.Header{"Ratelimit-Remaining": {"0;w=21600"}}, 6 * time.Hour},
		"a Unix time": {http.Header{"Retry-After": {"946706400"}}, 0},
		"no header":   {nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newMeteredHub(t, 20)
				h.spent = c.spent
				for range 2 {
					began := time.Now()
					if _, err := h.create(25, h.images...); err == nil || time.Since(began) > 5*time.Minute {
						t.Errorf("with a spent quota: %.200v after %v", err, time.Since(began))
					}
					at, limited := h.limits["hub.example"]
					if !limited || max(0, time.Until(at)).Round(time.Hour) != c.renewal || at.IsZero() != (c.renewal == 0) {
						t.Errorf("the rate limits are %v", h.limits)
					}
				}
				h.wantDownloads(10, h.images...)
				h.wantDownloads(0, h.images...)
			})
		})
	}
}

func TestAKeptManifestNeverOverrulesItsRegistry(t *testing.T) {
	h := newMeteredHub(t, 2)
	h.wantDownloads(6, h.images...)
	h.Add("vendor/part1", "v1", ocitest.NewImage("the tag has moved"))
	h.wantDownloads(1, h.images...)
	for _, ofSkerry := range []string{remote.HeadDeltas, remote.HeadMayDeny} {
		h.always = http.Header{ofSkerry: {"1"}}
		h.wantDownloads(3, h.images[0])
	}
	h.always, h.denied = nil, true
	if _, err := h.create(1000, h.images[0]); !remote.Rejected(err) {
		t.Errorf("without the permission: %v", err)
	}
}

func TestABrokenManifestCacheOnlyCostsDownloads(t *testing.T) {
	h := newMeteredHub(t, 1)
	h.wantDownloads(3, h.images...)
	files := h.files()
	if err := errors.Join(os.Truncate(files[0], 10), os.Rename(files[1], files[2])); err != nil {
		t.Fatal(err)
	}
	h.wantDownloads(3, h.images...)
	h.wantDownloads(0, h.images...)
	h.cacheDir = files[0] // not a directory
	h.wantDownloads(3, h.images...)
}

func TestTheManifestCacheIsPrivateAndBounded(t *testing.T) {
	const filesMax = 12
	h := newMeteredHub(t, 7)
	h.cacheMax = filesMax * 4096
	h.wantDownloads(3, h.images[0])
	for _, image := range h.images[1:] {
		for _, file := range h.files() {
			if err := os.Chtimes(file, time.Time{}, time.Unix(1, 0)); err != nil {
				t.Fatal(err)
			}
		}
		h.wantDownloads(0, h.images[0]) // its use keeps it
		h.wantDownloads(3, image)
	}
	if n := len(h.files()); n > filesMax {
		t.Errorf("the cache has %d files", n)
	}
	for _, name := range append(h.files(), h.cacheDir) {
		if info, err := os.Stat(name); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s is not private: %v", name, err)
		}
	}
}

func TestOnlyAUserWithAHomeHasAManifestCache(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", "")
	home := t.TempDir()
	for dir, want := range map[string]bool{home: true, filepath.Join(home, "absent"): false, "": false} {
		t.Setenv("HOME", dir)
		if got := bundle.UserManifestCache(); (got != nil) != want {
			t.Errorf("with the home %q, the cache is %v", dir, got)
		}
	}
}
