package edit_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/edit"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A restoreWorld has the repository app. Each command takes a millisecond, so it needs fake time.
type restoreWorld struct {
	*testing.T
	store  *meta.Store
	before atomic.Pointer[func()] // runs once, before the next command

	failures int // in the audit log
}

func newRestoreWorld(t *testing.T) *restoreWorld {
	w := &restoreWorld{T: t}
	w.store = metatest.OpenWith(t, metatest.Config{Before: func(context.Context) error {
		if f := w.before.Swap(nil); f != nil {
			(*f)()
		}
		time.Sleep(time.Millisecond) //nolint:forbidigo // of a bubble
		return nil
	}})
	return w
}

func (w *restoreWorld) must(err error) {
	w.Helper()
	if err != nil {
		w.Error(err)
	}
}

func (w *restoreWorld) push(name string, tags ...meta.Tag) digest.Digest {
	payload := []byte(index(name))
	m := meta.PutManifest{
		Repo: "app", Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageIndex, Payload: payload, Tags: tags,
	}
	w.must(w.store.PutManifest(w.Context(), m))
	return m.Digest
}

func (w *restoreWorld) pushAndDelete(name string, tags ...meta.Tag) digest.Digest {
	d := w.push(name, tags...)
	w.must(w.store.DeleteManifest(w.Context(), "app", d, "ann"))
	return d
}

func (w *restoreWorld) restore(expect api.Expected, images ...string) api.ImagesReport {
	w.Helper()
	list := new(keep.List)
	list.Mirrors.Meta = w.store
	e := edit.New(edit.Config{
		Meta: w.store, Auth: permissive{}, Keep: list, Audit: w.audit,
		Confirm: func(context.Context) error { return nil },
	})

	r := httptest.NewRequestWithContext(w.Context(), http.MethodPost, "/", http.NoBody)
	report, err := e.UndeleteImages(r, api.ImagesRequest{Images: images, Expect: expect}, func(api.ImagesReport) {})
	w.must(err)
	return report
}

func (w *restoreWorld) audit(_ *http.Request, e registry.Event) {
	if e.Status >= http.StatusBadRequest {
		w.failures++
	}
}

func (w *restoreWorld) imageOf(t meta.Tag) digest.Digest {
	now, _ := w.store.ResolveTag("app", t) // "" without the tag
	return now.Digest
}

func TestARestoredTagNeverKeepsAnUnexpectedImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRestoreWorld(t)
		shown := w.push("shown", "1")
		w.must(w.store.DeleteTag(t.Context(), "app", "1", "ann"))
		w.before.Store(new(func() { w.pushAndDelete("other", "1") }))

		report := w.restore(api.Expected{"app:1": shown}, "app:1")
		if got := w.imageOf("1"); got != "" || len(report.Refused) != 1 || len(report.Images) > 0 {
			t.Errorf("the tag has the image %q after %+v", got, report)
		}
	})
}

func TestARestoredImageBringsNoUnexpectedTag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRestoreWorld(t)
		d := w.pushAndDelete("image", "1", "stable")
		report := w.restore(api.Expected{"app:1": d}, "app:1")
		if w.imageOf("stable") != "" || len(report.Refused) != 1 {
			t.Errorf("the report is %+v", report)
		}
	})
}

func TestImagesAreRestoredAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const images = 250
		w := newRestoreWorld(t)
		var pushing sync.WaitGroup
		for n := range images {
			pushing.Go(func() { w.pushAndDelete(fmt.Sprint(n), meta.Tag(fmt.Sprint(n))) })
		}
		pushing.Wait()

		began := time.Now()
		report := w.restore(nil, "app")
		if writes := time.Since(began).Milliseconds(); len(report.Images) != images || writes > images/10 {
			t.Errorf("%d images came back with %d writes in a row", len(report.Images), writes)
		}
	})
}

func TestEachTagComesBackWithItsLastImage(t *testing.T) {
	for seed := range uint64(5) {
		synctest.Test(t, func(t *testing.T) {
			w, random := newRestoreWorld(t), rand.New(rand.NewPCG(seed, 0))
			last := map[meta.Tag]digest.Digest{}
			for n := range 60 {
				tag := meta.Tag(fmt.Sprint(random.IntN(20)))
				last[tag] = w.push(fmt.Sprint(n), tag)
				if random.IntN(2) == 0 {
					w.must(w.store.DeleteTag(t.Context(), "app", tag, "ann"))
				}
				w.must(w.store.DeleteManifest(t.Context(), "app", last[tag], "ann"))
			}

			w.restore(nil, "app")
			for tag, want := range last {
				if got := w.imageOf(tag); got != want {
					t.Errorf("seed %d: tag %s has %s, want %s", seed, tag, got, want)
				}
			}
		})
	}
}

func TestAQuotaStopsARestoreAfterTheNewestWholeImages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const images, room = 40, 3
		w := newRestoreWorld(t)
		var parts []digest.Digest
		for n := range images {
			parts = append(parts, w.push(fmt.Sprint("part", n)))
			payload := []byte(index(fmt.Sprint(n)))
			whole := meta.PutManifest{
				Repo: "app", Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageIndex, Payload: payload,
				Tags: []meta.Tag{meta.Tag(fmt.Sprint(n))}, Manifests: parts[n:],
			}
			w.must(w.store.PutManifest(t.Context(), whole))
			w.must(w.store.DeleteManifest(t.Context(), "app", whole.Digest, "ann"))
			w.must(w.store.DeleteManifest(t.Context(), "app", parts[n], "ann"))
		}
		w.must(w.store.SetQuotas(t.Context(), []meta.Quota{{Name: "few", Repository: "app", Tags: room}}, "ann"))

		report := w.restore(nil, "app:*")
		if len(report.Images) != room || len(report.Refused) != images-room || w.failures != 1 {
			t.Errorf("the audit log has %d failures after %+v", w.failures, report)
		}
		for n, part := range parts {
			_, _, err := w.store.StatManifest("app", part)
			hasTag, hasPart := w.imageOf(meta.Tag(fmt.Sprint(n))) != "", err == nil
			if want := n >= images-room; hasTag != want || hasPart != want {
				t.Errorf("image %d has its tag: %t, and its part: %t; want %t", n, hasTag, hasPart, want)
			}
		}
	})
}

func TestATagGetsNoOlderImageIfAQuotaRefusesItsLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRestoreWorld(t)
		w.pushAndDelete("old", "stable")
		w.pushAndDelete("new", "stable", "2")
		w.must(w.store.SetQuotas(t.Context(), []meta.Quota{{Name: "one", Repository: "app", Tags: 1}}, "ann"))

		if report := w.restore(nil, "app"); w.imageOf("stable") != "" || len(report.Refused) != 3 {
			t.Errorf("the report is %+v", report)
		}
	})
}
