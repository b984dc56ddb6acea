package cache_test

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// pushAs pushes the image with one layer into app.
func (w *world) pushAs(actor string, tag meta.Tag, name string) digest.Digest {
	w.t.Helper()
	var elsewhere fakeRegistry
	d := elsewhere.put(name, name)
	payload, _ := elsewhere.content.Load(name)

	w.must(w.meta.LinkBlob(w.t.Context(), app, digestOf(name), layerSize, actor))
	w.must(w.meta.PutManifest(w.t.Context(), meta.PutManifest{
		Repo: app, Digest: d, MediaType: imageType, Payload: payload.([]byte), Tags: []meta.Tag{tag}, Actor: actor,
		Blobs: manifest.Stored(payload.([]byte)).References().Blobs,
	}))
	return d
}

// wantServed fails the test unless a new lookup of the tag 1 succeeds, and leaves it at want.
func (w *world) wantServed(want digest.Digest) {
	w.t.Helper()
	w.pass(time.Minute)
	if got, err := w.refresh("1"); got != want || err != nil {
		w.t.Fatalf("the tag has %s, want %s: %v", got, want, err)
	}
}

func TestAPushDuringALookupKeepsItsTag(t *testing.T) {
	for name, cachedBefore := range map[string]bool{"new tag": false, "moved tag": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, resource.Upstream{}, func(w *world) {
				pushAfter := time.Second / 2 // during the request for the manifest
				if cachedBefore {
					w.wantServed(w.far.put("1", "a"))
					pushAfter += time.Second
				}
				w.far.put("1", "b")
				w.far.answer(time.Second)

				ended := make(chan struct{})
				go func() {
					_, _ = w.refresh("1") // the lookup may be too slow for the client
					close(ended)
				}()
				w.pass(pushAfter)
				patched := w.pushAs("ann", "1", "p")
				<-ended

				w.far.answer(0)
				w.wantServed(patched)
			})
		})
	}
}

func TestAFailedCheckOfALocalTagIsReported(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.far.put("1", "a")
		next := w.far.put("1", "b")
		copied := w.pushAs("ann", "1", "a")

		w.far.answer(0, append([]int{0}, slices.Repeat([]int{http.StatusUnauthorized}, 100)...)...)
		if got, err := w.refresh("1"); got != copied || err == nil {
			t.Errorf("without a response, the tag has %s: %v", got, err)
		}

		w.far.answer(0)
		w.wantServed(next)
	})
}

func TestAConfirmedCopyFollowsAnUpstreamThatDeletesIt(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		first := w.far.put("1", "a")
		w.pushAs("ann", "1", "a")
		w.wantServed(first)

		w.far.content.Delete(first.String())
		w.wantServed(w.far.put("1", "b"))
	})
}

func TestALoadedImageThatAUserTagsIsLocal(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.wantServed(w.far.put("1", "a"))
		w.pushAs("ann: load", "patched", "p")
		patched := w.pushAs("ann", "1", "p")

		w.far.put("1", "b")
		w.wantServed(patched)
	})
}

func TestALocalTagOutlastsTheTagOfTheUpstreamAndAnEviction(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.pull("a")
		w.pull("b")
		patched := w.pushAs("ann", "1", "a") // the upstream has this layer, so only the push protects it
		w.disk.room.Store(1)
		w.pass(48 * time.Hour)

		w.wantStored("a")
		if got, _ := w.refresh("1"); got != patched { // the upstream responds with 404
			t.Errorf("the tag has %s", got)
		}
	})
}

// In the model, a patch stays until a user changes the tag, and a revert stays until the next release.
func TestLocalTagsFollowTheirModel(t *testing.T) {
	for seed := range uint64(10) {
		inWorld(t, resource.Upstream{}, func(w *world) {
			random := rand.New(rand.NewPCG(seed, 0))
			names := strings.Split("abcdefghijklmnopqrstuvwxyz", "")
			upstream := w.far.put("1", "0")
			served := []string{"0"} // the releases that the tag has had
			release, want, patched := "0", upstream, false
			w.wantServed(want)

			for _, name := range names {
				switch random.IntN(4) {
				case 0: // the upstream releases an image, and deletes the previous one
					w.far.content.Delete(upstream.String())
					release, upstream = name, w.far.put("1", name)
					if !patched {
						want, served = upstream, append(served, name)
					}
				case 1:
					want, patched = w.pushAs("ann", "1", name), true
				case 2: // a revert
					want, patched = w.pushAs("ann", "1", served[random.IntN(len(served))]), false
					if !slices.Contains(served, release) {
						want, served = upstream, append(served, release)
					}
				case 3:
					w.must(w.meta.DeleteTag(t.Context(), app, "1", "ann"))
					want, patched, served = upstream, false, append(served, release)
				}
				w.wantServed(want)

				note, err := w.cache.DescribeLocalTag(app, "1")
				if err != nil || (note != "") != (want != upstream) || strings.Contains(note, "delete the tag") != patched {
					t.Fatalf("seed %d, step %s: the note is %q: %v", seed, name, note, err)
				}
			}
		})
	}
}

func TestALoadedTagStaysIfTheUpstreamLacksItsImage(t *testing.T) {
	for _, actor := range []string{"ann: load", "ann: bundle of 2000-01-01T00:00:00Z"} {
		inWorld(t, resource.Upstream{}, func(w *world) {
			w.wantServed(w.far.put("1", "a"))
			current := w.far.put("1", "b")
			w.wantServed(current)

			w.pushAs(actor, "1", "a") // an old copy is no revert
			w.wantServed(current)

			patched := w.pushAs(actor, "1", "p")
			w.wantServed(patched)
			w.far.put("1", "c")
			w.wantServed(patched)
			if note, err := w.cache.DescribeLocalTag(app, "1"); !strings.Contains(note, "delete the tag") {
				w.t.Errorf("the note is %q: %v", note, err)
			}

			w.objects.set(resource.Upstream{Offline: true})
			if note, err := w.cache.DescribeLocalTag(app, "1"); note != "" || err != nil {
				w.t.Errorf("behind an air gap, the note is %q: %v", note, err)
			}
		})
	}
}
