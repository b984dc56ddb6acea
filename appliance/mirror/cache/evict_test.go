package cache_test

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// pullFour pulls the images a to d, one in five minutes.
func (w *world) pullFour() {
	for _, name := range []string{"a", "b", "c", "d"} {
		w.pull(name)
		w.pass(5 * time.Minute)
	}
}

// fill makes the disk so small that four layers fill it, and two have to go.
func (w *world) fill() {
	w.disk.room.Store(4)
	w.pass(time.Second)
}

func TestAFullDiskLosesTheLeastRecentlyPulledBlobs(t *testing.T) {
	for name, pullAgain := range map[string]func(*world){
		"here": func(w *world) { w.read("a") },
		"before a restart": func(w *world) {
			w.read("a")
			w.stop()
			w.start()
		},
		"before an early power cut": func(w *world) {
			w.read("a")
			w.pass(10 * time.Minute)
			saved, err := os.ReadFile(w.dir.Join(datadir.Pulls))
			w.must(err)
			w.stop()
			w.must(w.dir.Write(datadir.Pulls, string(saved)))
			w.start()
		},
		"on another node": func(w *world) {
			other := &world{t: w.t, meta: w.meta, dir: newDir(w.t)}
			other.nodes.meta = w.meta
			other.objects.set(resource.Upstream{})
			other.start()
			other.cache.Pulled(app, digestOf("a"))
			table := other.cache.Evictor.LastPulls()
			w.nodes.pulls.Store(&table)
			other.stop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, resource.Upstream{}, func(w *world) {
				w.pullFour()
				pullAgain(w)
				w.pass(5 * time.Minute)
				w.fill()
				w.wantStored("ad")
				if s := w.cache.Evictor.Status(); s == nil || s.Blobs != 2 || s.Bytes != 2*layerSize || s.Error != "" {
					w.t.Errorf("status %+v, want two blobs and no error", s)
				}
				w.read("b")
				w.wantStored("abd")
			})
		})
	}
}

func TestEvictionPassesOverBlobsThatMustStay(t *testing.T) {
	for name, protect := range map[string]func(*world){
		"in use":               func(w *world) { w.disk.used.Store("a", true) },
		"lost by its upstream": func(w *world) { w.far.content.Delete(digestOf("a").String()) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, resource.Upstream{}, func(w *world) {
				w.pullFour()
				protect(w)
				w.fill()
				w.wantStored("ad")
			})
		})
	}
}

func TestEvictionWaitsWhileNoBlobMayGo(t *testing.T) {
	const nothing = "nothing more can be evicted"
	for name, c := range map[string]struct {
		protect func(*world)
		status  string
	}{
		"offline":     {func(w *world) { w.objects.set(resource.Upstream{Offline: true}) }, nothing},
		"failing":     {func(w *world) { w.far.answer(0, slices.Repeat([]int{http.StatusForbidden}, 9)...) }, nothing},
		"use unknown": {func(w *world) { w.disk.unsure.Store(true) }, "the API server does not respond"},
		"just pulled": {func(w *world) {
			for _, name := range "abcd" {
				w.read(string(name))
				w.pass(10 * time.Second)
			}
		}, nothing},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, resource.Upstream{}, func(w *world) {
				w.pullFour()
				c.protect(w)
				w.fill()
				w.wantStored("abcd")
				if s := w.cache.Evictor.Status(); s == nil || !strings.Contains(s.Error, c.status) {
					w.t.Errorf("status %+v, want %q", s, c.status)
				}
				w.objects.set(resource.Upstream{})
				w.far.answer(0)
				w.disk.unsure.Store(false)
				w.pass(2 * time.Minute)
				if s := w.cache.Evictor.Status(); s == nil || s.Blobs == 0 || s.Error != "" {
					w.t.Errorf("without the obstacle: status %+v, want evicted blobs and no error", s)
				}
			})
		})
	}
}

func TestEvictionSparesOnlyWhatAMirrorNeeds(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.pullFour()
		w.objects.set(resource.Upstream{Mirror: []resource.Mirror{{Repository: "org/app"}}})
		w.disk.used.Store("a", true) // package keep reports the selection
		w.fill()
		w.wantStored("ad")
	})
}

func TestTheStatusNamesTheLastCopies(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.pullFour()
		for _, name := range "abcd" {
			w.far.content.Delete(digestOf(string(name)).String())
		}
		w.fill()
		for range 30 { // the size must not change when the upstream is asked again
			s := w.cache.Evictor.Status()
			if s == nil || !strings.HasPrefix(s.Error, human.Size(4*layerSize)) || !strings.Contains(s.Error, "skerry prune") {
				w.t.Fatalf("status %+v, want the size of four layers, and the command", s)
			}
			w.pass(15 * time.Second)
		}
		w.wantStored("abcd")
	})
}

func TestProtectedImagesAreEvictedLast(t *testing.T) {
	for protected, want := range map[string]string{"a b": "ab", "*": "cd"} {
		inWorld(t, resource.Upstream{}, func(w *world) {
			w.pullFour()
			var rules []meta.TagRule
			for tag := range strings.FieldsSeq(protected) {
				rules = append(rules, meta.TagRule{Repositories: "*", Tags: tag})
			}
			w.must(w.meta.SetTagRules(w.t.Context(), rules, ""))
			w.read("c") // so these two must wait for a minute
			w.read("d")
			w.fill()
			w.pass(10 * time.Minute)
			w.wantStored(want)
		})
	}
}
