package cache_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// stream is the only image stream with a pull secret.
const stream = "team/app"

func (w *world) importVia(via meta.RepoName, name string) error {
	return w.cache.ImportFrom(w.t.Context(), stream, "1", w.far.put("1", "a"), meta.Origin{Name: name, Via: via})
}

// wantUndecided fails the test unless err names the cluster as its cause, and is neither a denial nor an absence.
func (w *world) wantUndecided(err error) {
	w.t.Helper()
	if err == nil || remote.Rejected(err) || !strings.Contains(err.Error(), "Kubernetes API") {
		w.t.Errorf("got %v, want a failure of the Kubernetes API", err)
	}
}

// inOutages runs a test for each way in which the API server fails. begin starts the outage, and end ends it.
func inOutages(t *testing.T, test func(w *world, begin, end func())) {
	for name, begin := range map[string]func(*kubernetes){
		"hangs":       func(k *kubernetes) { k.delay.Store(int64(time.Hour)) },
		"fails":       func(k *kubernetes) { k.failing.Store(true) },
		"unavailable": func(k *kubernetes) { k.unavailable.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, resource.Upstream{}, func(w *world) {
				end := func() {
					w.kube.delay.Store(0)
					w.kube.failing.Store(false)
					w.kube.unavailable.Store(false)
					w.pass(16 * time.Second)
				}
				defer end()
				test(w, func() { begin(&w.kube) }, end)
			})
		})
	}
}

func TestAPrivateImageWaitsForSlowPullSecrets(t *testing.T) {
	for _, status := range []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound} {
		inWorld(t, resource.Upstream{}, func(w *world) {
			w.far.anonymous.Store(int64(status))
			w.kube.delay.Store(int64(4 * time.Second))
			w.takes(4*time.Second, func() { w.must(w.importVia(stream, "up.test/org/app")) })
			if err := w.importVia("other/app", "up.test/org/app"); !remote.Rejected(err) {
				w.t.Errorf("without a pull secret: got %v, want %d", err, status)
			}
		})
	}
}

func TestUnreadPullSecretsAreNoDenial(t *testing.T) {
	inOutages(t, func(w *world, begin, end func()) {
		w.far.anonymous.Store(http.StatusUnauthorized)
		begin()
		for _, name := range []string{"up.test/org/app", "up.test/org/app", "own.test/org/app"} {
			w.wantUndecided(w.importVia(stream, name))
		}
		if o, is := w.cache.Client.Outage("up.test"); is {
			w.t.Errorf("the status blames the upstream: %s", o.Error)
		}
		end()
		w.must(w.importVia(stream, "up.test/org/app"))
		begin()
		w.pass(time.Minute)
		w.must(w.importVia(stream, "up.test/org/app")) // with the previous secrets
	})
}

func TestPublicImagesNeedNoPullSecrets(t *testing.T) {
	inOutages(t, func(w *world, begin, _ func()) {
		begin()
		began := time.Now()
		w.must(w.importVia(stream, "up.test/org/app"))
		_, err := w.cache.Resolve(w.t.Context(), meta.Origin{Name: "up.test/org/app", Via: stream}, "typo")
		if !remote.Missing(err) || time.Since(began) > time.Second {
			w.t.Errorf("got %v after %v, want 404 within a second", err, time.Since(began))
		}
		if _, err := w.cache.Refresh(w.request(), "up/typo", "typo"); !remote.Nonexistent(err) {
			w.t.Errorf("in a cache: got %v, want 404", err)
		}
	})
}

// The image was promoted from a project that has lost its pull secret since.
func TestAnUnreadStreamIsNoDenial(t *testing.T) {
	inOutages(t, func(w *world, begin, end func()) {
		w.must(w.importVia("vendor/app", "up.test/org/app"))
		w.far.anonymous.Store(http.StatusUnauthorized)
		w.kube.sourced.Store(true)
		begin()
		_, err := w.cache.OpenClaimed(w.t.Context(), stream, digestOf("a"))
		w.wantUndecided(err)
		end()
		w.kube.delay.Store(int64(4 * time.Second))
		_, err = w.cache.OpenClaimed(w.t.Context(), stream, digestOf("a"))
		w.must(err)
	})
}

func TestAnUncheckedPullSecretIsNoDenial(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.cache.Authenticate = func(*http.Request) (*auth.Principal, error) { return nil, auth.ErrUnavailable }
		if err := w.importVia(stream, "own.test/org/app"); remote.Rejected(err) || !errors.Is(err, auth.ErrUnavailable) {
			w.t.Errorf("got %v, want ErrUnavailable", err)
		}
	})
}

func TestAnUnreadableGlobalPullSecretDoesNotCountAsNone(t *testing.T) {
	notCopied := secretResult{err: errors.Join(meta.ErrNotFound, objects.ErrNotCopied)}
	oneInvalid := secretResult{text: `{"auths": {"up.test": 1, "other.test": {"auth": "dTpw"}}}`}
	for name, c := range map[string]struct {
		secret   secretResult
		via      meta.RepoName
		rejected bool
		text     string
	}{
		"corrupt":                {secretResult{err: meta.ErrDamaged}, "other/app", false, "global pull secret"},
		"invalid":                {secretResult{text: "{"}, "other/app", false, "global pull secret"},
		"not copied":             {notCopied, "other/app", false, "global pull secret"},
		"not copied, in a cache": {notCopied, "up/org/app", true, resource.PullSecret + " cannot be read"},
		"one invalid entry":      {oneInvalid, "other/app", true, resource.PullSecret + " cannot be read"},
	} {
		inWorld(t, resource.Upstream{}, func(w *world) {
			w.objects.pullSecret.Store(&c.secret)
			w.must(w.importVia(c.via, "up.test/org/app")) // a public image
		})
		inWorld(t, resource.Upstream{}, func(w *world) {
			w.objects.pullSecret.Store(&c.secret)
			w.far.anonymous.Store(http.StatusUnauthorized)
			err := w.importVia(c.via, "up.test/org/app")
			if err == nil || remote.Rejected(err) != c.rejected || !strings.Contains(err.Error(), c.text) {
				w.t.Errorf("%s: got %v, want %q; as a rejection: %t", name, err, c.text, c.rejected)
			}
		})
	}
}
