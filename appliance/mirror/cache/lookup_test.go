package cache_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestATagIsLookedUpAgainWhenItIsNoLongerFresh(t *testing.T) {
	inWorld(t, resource.Upstream{FreshFor: time.Minute}, func(w *world) {
		first := w.far.put("1", "a")
		if got, err := w.refresh("1"); got != first || err != nil || w.far.requests() != 1 {
			w.t.Fatalf("new tag: %s %v, want %s with one request", got, err, first)
		}
		second := w.far.put("1", "b")
		w.pass(59 * time.Second)
		if got, err := w.refresh("1"); got != first || err != nil || w.far.requests() != 0 {
			w.t.Errorf("fresh tag: %s %v, want %s without a request", got, err, first)
		}
		w.pass(time.Second)
		if got, err := w.refresh("1"); got != second || err != nil {
			w.t.Errorf("after a minute: %s %v, want %s", got, err, second)
		}
	})
}

// A client may miss a manifest just before the import for another client ends.
func TestAManifestThatHasJustComeIsNotAskedForAgain(t *testing.T) {
	inWorld(t, resource.Upstream{FreshFor: time.Minute}, func(w *world) {
		w.far.put("1", "a")
		for tag, d := range map[meta.Tag]digest.Digest{"1": "", "": w.far.put("2", "b")} {
			for range 2 {
				w.must(w.cache.Manifest(w.request(), app, tag, d))
			}
			if n := w.far.requests(); n != 1 {
				w.t.Errorf("%s%s: %d requests, want 1", tag, d, n)
			}
		}
	})
}

// The upstream answers at once, so some clients come just when a lookup ends.
func TestACrowdCausesOneLookup(t *testing.T) {
	inWorld(t, resource.Upstream{FreshFor: time.Minute}, func(w *world) {
		w.pull("1")
		w.pass(time.Minute)
		w.far.requests()
		for round := range 300 {
			var crowd sync.WaitGroup
			for range 32 {
				crowd.Go(func() { _, _ = w.refresh("1") })
				crowd.Go(func() { _, _, _ = w.cache.Tags(w.request(), app) })
			}
			crowd.Wait()
			if n := w.far.requests(); n != 2 {
				w.t.Fatalf("round %d: %d requests, want one for the tag and one for the list", round, n)
			}
			w.pass(time.Minute + time.Second)
		}
	})
}

func TestASlowUpstreamIsNotWaitedForWhenTheImageIsHere(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		old := w.far.put("1", "a")
		w.far.answer(10 * time.Second)
		w.takes(10*time.Second, func() { w.must(w.cache.Manifest(w.request(), app, "1", "")) }) // nothing is here yet
		w.must(w.cache.Refer(w.request(), app, old))
		moved := w.far.put("1", "b")
		w.takes(3*time.Second, func() {
			if got, err := w.refresh("1"); got != old || !errors.As(err, new(*remote.Error)) {
				w.t.Errorf("tag: %s %v, want the old image and an error of the upstream", got, err)
			}
		})
		w.takes(3*time.Second, func() {
			if err := w.cache.Refer(w.request(), app, old); err == nil {
				w.t.Error("referrers: no error")
			}
		})
		w.pass(time.Minute)
		if now, err := w.meta.ResolveTag(app, "1"); err != nil || now.Digest != moved {
			w.t.Errorf("the lookup did not go on without the client: %s %v", now.Digest, err)
		}
	})
}

func TestOnlyTemporaryFailuresAreRepeated(t *testing.T) {
	const failing = http.StatusInternalServerError
	for name, c := range map[string]struct {
		status []int
		takes  time.Duration
		comes  bool
	}{
		"two failures":            {[]int{failing, failing}, 750 * time.Millisecond, true},
		"lasting failure":         {slices.Repeat([]int{failing}, 9), 3500 * time.Millisecond, false},
		"too many requests":       {[]int{http.StatusTooManyRequests}, time.Second, true},
		"broken connections":      {[]int{reset, cut}, 750 * time.Millisecond, true},
		"no such method":          {[]int{http.StatusNotImplemented}, 0, false},
		"image that is not there": {[]int{http.StatusNotFound}, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, resource.Upstream{}, func(w *world) {
				d := w.far.put("1", "a")
				w.far.answer(0, c.status...)
				w.takes(c.takes, func() {
					if got, err := w.refresh("1"); (got == d) != c.comes || (err == nil) != c.comes {
						w.t.Errorf("got %q and the error %v", got, err)
					}
				})
			})
		})
	}
}

func TestAFailedLookupIsRepeatedAtOnceAfterObjectsHaveChanged(t *testing.T) {
	inWorld(t, resource.Upstream{FreshFor: time.Hour, Offline: true}, func(w *world) {
		d := w.far.put("1", "a")
		if _, err := w.refresh("1"); !errors.Is(err, remote.ErrOffline) || w.far.requests() != 0 {
			w.t.Fatalf("offline: %v, want ErrOffline without a request", err)
		}
		w.objects.set(resource.Upstream{FreshFor: time.Hour})
		w.cache.ObjectsChanged()
		if got, err := w.refresh("1"); got != d || err != nil {
			w.t.Errorf("online: %s %v, want %s", got, err, d)
		}
	})
}

// Clients look for a manifest before they push it.
func TestASilentClusterHoldsUpOneClientInFiveSeconds(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		missing := func(tag meta.Tag) {
			if err := w.cache.Manifest(w.request(), "team/app", tag, ""); !errors.Is(err, meta.ErrNotFound) {
				w.t.Errorf("tag %s: %v, want ErrNotFound", tag, err)
			}
		}
		w.kube.silent.Store(true)
		w.takes(time.Second, func() { missing("1") })
		w.pass(4 * time.Second)
		w.takes(0, func() { missing("2") })
		w.pass(time.Second)
		w.takes(time.Second, func() { missing("3") })

		// The follower of image streams must try again, so it must not take the silence for a missing tag.
		w.takes(10*time.Second, func() {
			if err := w.cache.ImportTag(w.t.Context(), "team/app", "1"); err == nil || errors.Is(err, meta.ErrNotFound) {
				w.t.Errorf("follower: %v", err)
			}
		})
	})
}

func TestAFirstPullWaitsForASlowImageStream(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		defer w.pass(10 * time.Second) // the read of the pull secrets outlives the pull
		w.kube.slow.Store(true)
		w.kube.findDelay.Store(int64(2800 * time.Millisecond))
		w.kube.delay.Store(int64(2800 * time.Millisecond))
		w.kube.tags.Store("1", w.far.put("1", "a"))
		w.must(w.cache.Manifest(w.request(), "team/app", "1", ""))

		// A pull by digest first asks for the sources of an index, and gives that up after a second.
		second := w.far.put("2", "b")
		w.kube.tags.Store("", second)
		w.must(w.cache.Manifest(w.request(), "team/app", "", second))
	})
}

func TestOnlyTheFirstMirrorSetsAreAwaitedLong(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.kube.mirrorSet.Store(new(`{"kind": "ImageDigestMirrorSet",
			"spec": {"imageDigestMirrors": [{"source": "up.test", "mirrors": ["mirror.test"]}]}}`))
		ask := func(ctx context.Context, want string) {
			t.Helper()
			w.must(w.cache.Ask(ctx, meta.Origin{Name: "up.test/org/app"}, func(r remote.Repository) error {
				if r.Name != want {
					t.Errorf("%s is asked first, want %s", r.Name, want)
				}
				return nil
			}))
		}

		w.kube.mirrorDelay.Store(int64(time.Hour))
		w.takes(time.Second, func() { ask(w.t.Context(), "up.test/org/app") }) // the API server itself is quick
		w.pass(time.Minute)

		w.kube.slow.Store(true)
		w.takes(3*time.Second, func() { ask(w.t.Context(), "up.test/org/app") })
		w.pass(time.Minute)
		hurried, cancel := context.WithTimeout(w.t.Context(), 3*time.Second)
		defer cancel()
		w.takes(time.Second, func() { ask(hurried, "up.test/org/app") })
		w.pass(time.Minute)

		w.kube.mirrorDelay.Store(int64(2800 * time.Millisecond))
		ask(w.t.Context(), "mirror.test/org/app")
		w.pass(time.Minute)
		w.takes(time.Second, func() { ask(w.t.Context(), "mirror.test/org/app") })
	})
}

func TestATagThatNoStreamHasIsAbsentForFiveSeconds(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		d := w.far.put("1", "a")
		for range 2 {
			if err := w.cache.Manifest(w.request(), "team/app", "1", ""); !errors.Is(err, meta.ErrNotFound) {
				w.t.Fatalf("got %v, want ErrNotFound", err)
			}
			w.kube.tags.Store("1", d)
		}
		if n := w.kube.asked.Load(); n != 1 {
			w.t.Errorf("the cluster was asked %d times, want once", n)
		}
		w.pass(5 * time.Second)
		w.must(w.cache.Manifest(w.request(), "team/app", "1", ""))
		if now, err := w.meta.ResolveTag("team/app", "1"); err != nil || now.Digest != d {
			w.t.Errorf("got %s %v, want %s", now.Digest, err, d)
		}
	})
}
