package cache_test

import (
	"net/http"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/kube/resource"
)

func (f *factory) stores(b ocitest.Blob) bool {
	_, has := f.disk.blobs.Load(b.Digest)
	return has
}

// wantBase checks whether the base of an image is stored some minutes later.
func (f *factory) wantBase(want bool, i ocitest.Image) {
	f.t.Helper()
	f.pass(6 * time.Minute)
	if got := f.stores(i.Blobs[1]); got != want {
		f.t.Fatalf("the base is stored: %t, want %t", got, want)
	}
}

// pullWithoutBase releases an image, and pulls it while the upstream fails for its base.
func (f *factory) pullWithoutBase() ocitest.Image {
	i := f.release(f.build("amd64"))
	f.fail(responds(http.StatusServiceUnavailable, gets(i.Blobs[1].Digest.String())))
	f.want(1, f.pullOn(&machine{hasBases: true}))
	f.wantBase(false, i)
	return i
}

func TestASmallLayerCompletesOnlyThePulledImage(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		inspected := f.release(f.build("amd64"))
		f.want(1, f.pullOn(&machine{inspects: true}))

		next := f.build("amd64").Blobs
		pulled := f.release(ocitest.New(next[0], next[1], inspected.Blobs[2]))
		f.want(2, f.pullOn(&machine{hasBases: true}))
		f.wantBase(true, pulled)

		f.restart()
		f.send(http.MethodGet, "manifests/"+inspected.Digest.String())
		f.wantBase(false, inspected)
	})
}

func TestAStoredTopLayerOnANewBaseCompletesItsImage(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		top := f.releasePulled().Entries[0].Blobs[2]
		next := f.build("amd64").Blobs
		rebased := f.release(ocitest.New(next[0], next[1], top))
		f.want(2, f.check())
		f.wantBase(false, rebased)

		f.want(2, f.pullOn(&machine{hasBases: true}))
		f.wantBase(true, rebased)
	})
}

func TestAnUpdateCheckDownloadsNoBlob(t *testing.T) {
	afterUpdateCheck(t, 0, func(f *factory) {
		f.release(f.build("amd64"))
		before := f.far.gets.Load()
		f.want(3, f.check())
		f.restart()
		f.want(3, f.check())

		f.pass(time.Minute)
		if n := f.far.gets.Load() - before; n != 1 {
			f.t.Errorf("%d downloads, want only the manifest", n)
		}
	})
}

func TestAPrefetchGoesOnAfterAnOutageWithinTheBudget(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		i := f.pullWithoutBase()
		f.pass(time.Hour)
		f.objects.set(resource.Upstream{Link: &resource.Link{Monthly: 1}})
		f.fail(healthy)
		f.wantBase(false, i)

		f.objects.set(resource.Upstream{})
		f.wantBase(true, i)
	})
}

func TestAfterARestartTheNextPullResumesThePrefetch(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		i := f.pullWithoutBase()
		f.objects.set(resource.Upstream{Link: &resource.Link{Rate: 1 << 30}}) // so the first node fetches
		f.nodes.second.Store(true)
		f.restart()
		f.fail(healthy)
		f.pullOn(&machine{hasBases: true})
		f.wantBase(false, i)

		f.nodes.second.Store(false)
		f.disk.unsure.Store(true)
		f.disk.room.Store(1)
		f.restart()
		f.pullOn(&machine{hasBases: true})
		f.wantBase(false, i)

		f.disk.room.Store(0)
		f.restart()
		f.check()
		f.send(http.MethodGet, "manifests/1", "Cache-Control", "only-if-cached")
		f.wantBase(false, i)
		f.pullOn(&machine{hasBases: true})
		f.wantBase(true, i)
	})
}

func TestAPullResumesOnlyItsOwnPlatform(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		arm := f.releasePulled().Entries[1]
		f.fail(responds(http.StatusServiceUnavailable, gets(arm.Blobs[1].Digest.String())))
		f.want(1, f.pullOn(&machine{platform: 1, hasBases: true}))
		f.wantBase(false, arm)

		f.restart()
		f.fail(healthy)
		f.want(1, f.pullOn(new(machine)))
		f.wantBase(false, arm)
	})
}

func TestAHopelessPrefetchEnds(t *testing.T) {
	for name, spoil := range map[string]func(*factory, ocitest.Image){
		"the upstream lacks the blob": func(f *factory, i ocitest.Image) {
			f.far.content.Delete(i.Blobs[1].Digest.String())
		},
		"the blob is never stored": func(f *factory, _ ocitest.Image) { f.disk.broken.Store(true) },
		"the image is deleted": func(f *factory, i ocitest.Image) {
			f.must(f.meta.DeleteManifest(f.t.Context(), app, i.Digest, "ann"))
			f.pass(time.Minute) // the last attempt has ended
		},
	} {
		t.Run(name, func(t *testing.T) {
			inFactory(t, resource.Upstream{}, func(f *factory) {
				i := f.pullWithoutBase()
				spoil(f, i)
				f.far.requests()
				f.fail(healthy)

				f.pass(time.Hour)
				f.wantBase(false, i)
				if n := f.far.requests(); n > 4 { // one probe, and three downloads
					f.t.Errorf("%d requests", n)
				}
			})
		})
	}
}

func TestThePrefetchOfABlobThatDoesNotFitEnds(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		f.pullWithoutBase()
		f.disk.tooSmall.Store(true)
		f.fail(healthy)
		f.pass(time.Hour)
		if n := f.disk.refused.Load(); n != 2 {
			f.t.Errorf("%d attempts, want 2", n)
		}
	})
}

func TestAWaitingPrefetchDoesNotFailThePullAfterAnOutage(t *testing.T) {
	for _, status := range []int{http.StatusBadGateway, http.StatusTooManyRequests} {
		for lasts := 30 * time.Second; lasts < 3*time.Minute; lasts += 35 * time.Second {
			inFactory(t, resource.Upstream{}, func(f *factory) {
				base := f.release(f.build("amd64")).Blobs[1]
				f.fail(responds(status, gets(base.Digest.String())))
				f.want(0, f.pullOn(new(machine)))
				f.pass(lasts)

				f.fail(healthy)
				f.want(1, f.pullOn(new(machine)))
			})
		}
	}
}
