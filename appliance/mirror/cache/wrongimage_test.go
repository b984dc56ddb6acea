package cache_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
)

// withEachShape runs a test for single images and for indexes. Version 1 is pulled, and version 2 is released.
func withEachShape(t *testing.T, test func(*factory)) {
	for name, build := range map[string]func(*factory) ocitest.Image{
		"image": func(f *factory) ocitest.Image { return f.build("amd64") },
		"index": (*factory).buildIndex,
	} {
		t.Run(name, func(t *testing.T) {
			inFactory(t, resource.Upstream{}, func(f *factory) {
				f.release(build(f))
				f.want(1, f.pullOn(new(machine)))
				f.release(build(f))
				test(f)
			})
		})
	}
}

func TestAPromotionHoldsIfItsProofWasEvicted(t *testing.T) {
	withEachShape(t, func(f *factory) {
		m := new(machine)
		f.inStaging(func() { f.want(2, f.pullOn(m)) })

		for _, b := range f.releases[0].Platforms()[0].Blobs { // as last copies, they stay
			f.far.content.Delete(b.Digest.String())
		}
		f.disk.room.Store(6)
		f.pass(5 * time.Minute)
		if f.stores(f.releases[1].Platforms()[0].Blobs[0]) {
			f.t.Fatal("the configuration is stored")
		}

		f.want(2, f.pullOn(m))
		f.fail(unreachable)
		f.want(2, f.pullOn(m))
	})
}

func TestAPromotionPermitsNoBlob(t *testing.T) {
	withEachShape(t, func(f *factory) {
		f.inStaging(func() { f.want(2, f.pullOn(new(machine))) })
		f.want(2, f.check())

		f.fail(unreachable)
		f.want(0, f.pullTwice(new(machine)))
	})
}

func TestAManifestInAnotherRepositoryIsNoPull(t *testing.T) {
	withEachShape(t, func(f *factory) {
		f.inStaging(func() { f.get(new(machine), "manifests/", f.releases[1].Platforms()[0].Digest) })
		f.want(2, f.check())

		f.fail(unreachable)
		f.want(1, f.pullOn(new(machine)))
	})
}

func TestARollbackHoldsAfterPruning(t *testing.T) {
	withEachShape(t, func(f *factory) {
		m := preloaded(f.releases[1])
		f.want(2, f.pullOn(m))
		f.releasePulled()
		f.release(f.releases[1])
		f.want(4, f.pullOn(m))

		f.prune(2)
		f.restart()
		f.fail(unreachable)
		f.want(4, f.pullOn(m))
	})
}

func TestAConfigurationThatPassesThroughEndsTheFallbackAtOnce(t *testing.T) {
	withEachShape(t, func(f *factory) {
		f.get(new(machine), "manifests/", f.releases[1].Platforms()[0].Digest)
		f.disk.broken.Store(true)
		f.want(2, f.pullOn(&machine{inspects: true}))

		f.objects.set(resource.Upstream{Offline: true})
		f.want(2, f.check())
	})
}

func TestANodeThatIsCutOffGivesTheNewImageToEachPlatform(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		f.releasePulled()
		f.want(1, f.pullOn(&machine{platform: 1}))
		f.releaseChecked()

		f.atCutOffNode(func() { f.want(2, f.pullOn(&machine{platform: 1})) })
	})
}

func TestTheFetchingNodeProbesForAnotherNode(t *testing.T) {
	afterUpdateCheck(t, 20*time.Minute, func(f *factory) {
		f.fail(unreachable)
		f.atCutOffNode(func() { f.want(1, f.pullOn(new(machine))) })
	})
}

func TestANodeProbesItselfIfTheFetchingNodeIsDown(t *testing.T) {
	afterUpdateCheck(t, 0, func(f *factory) {
		f.handler = nil
		f.atCutOffNode(func() { f.want(1, f.pullOn(new(machine))) })
	})
}

func TestABrokenPlatformDoesNotHoldOneThatIsNewHere(t *testing.T) {
	afterUpdateCheck(t, 0, func(f *factory) {
		f.fail(responds(http.StatusBadGateway, gets(f.releases[1].Entries[0].Digest.String())))
		f.want(0, f.pullOn(new(machine)))
		f.want(2, f.pullOn(&machine{platform: 1}))
	})
}

func TestAClientWaitsLessThanContainerdForAProbe(t *testing.T) {
	afterUpdateCheck(t, 0, func(f *factory) {
		f.far.answer(time.Hour)
		f.takes(25*time.Second, func() { f.want(2, f.check()) })
		f.pass(2 * time.Minute)
	})
}

// docker keeps the requests of a canceled pull open.
func TestAConfigurationThatStillHangsCausesAProbe(t *testing.T) {
	afterUpdateCheck(t, 20*time.Minute, func(f *factory) {
		image := f.releases[1].Entries[0]
		f.get(new(machine), "manifests/", image.Digest)

		f.far.answer(5 * time.Minute)
		config := httptest.NewRequest(http.MethodGet, "/v2/"+app+"/blobs/"+image.Blobs[0].Digest.String(), nil)
		go f.handler.ServeHTTP(httptest.NewRecorder(), config)
		f.pass(10 * time.Second)

		f.fail(silent(anyRequest))
		got := f.check()
		f.pass(10 * time.Minute)
		f.want(1, got)
	})
}

func TestARejectedRangeIsNoOutage(t *testing.T) {
	withEachShape(t, func(f *factory) {
		f.want(2, f.check())
		hasRange := func(r *http.Request) bool { return r.Header.Get("Range") != "" }
		f.fail(responds(http.StatusRequestedRangeNotSatisfiable, hasRange))
		f.cache.NoteDelivery(app, "", false)
		f.want(2, f.pullOn(new(machine)))
	})
}

func TestASpentQuotaIsAnOutageAfterARecentDownload(t *testing.T) {
	afterUpdateCheck(t, 0, func(f *factory) {
		other := f.releases[0].Entries[1]
		f.get(new(machine), "manifests/", other.Digest)
		f.get(new(machine), "blobs/", other.Blobs[1].Digest)

		f.fail(responds(http.StatusTooManyRequests, gets("/manifests/")))
		f.want(1, f.pullTwice(new(machine)))
	})
}

func TestANodeProbesItselfIfTheFetchingNodeIsFrozen(t *testing.T) {
	afterUpdateCheck(t, 0, func(f *factory) {
		f.fail(unreachable)
		frozen := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { wait.For(r.Context(), time.Minute) })
		f.handler = f.newHandler(losingOrigins{f.cache, time.Now().Add(10 * time.Second)}, secondNode{first: frozen})
		f.want(1, f.check())
	})
}

func TestOnlyASilentHostOfBlobsGivesTheLastPulledImage(t *testing.T) {
	for delay, want := range map[time.Duration]int{25 * time.Second: 2, 35 * time.Second: 2, 5 * time.Minute: 1} {
		for _, secondAttempt := range []time.Duration{6 * time.Second, 30 * time.Second} {
			withEachShape(t, func(f *factory) {
				defer f.pass(time.Hour)
				image := f.releases[1].Platforms()[0]
				f.want(2, f.check())
				f.get(new(machine), "manifests/", image.Digest)

				f.fail(delaysBlobs(delay))
				config := httptest.NewRequest(http.MethodGet, "/v2/"+app+"/blobs/"+image.Blobs[0].Digest.String(), nil)
				go f.handler.ServeHTTP(httptest.NewRecorder(), config)
				f.pass(secondAttempt)

				if secondAttempt < 30*time.Second {
					f.want(2, f.check()) // so far, the host is only slow
				}
				f.want(want, f.check())

				f.fail(healthy)
				f.want(2, f.check())
			})
		}
	}
}

func delaysBlobs(delay time.Duration) fault {
	return func(r *http.Request, up http.RoundTripper) (*http.Response, error) {
		if getsBlob(r) && !wait.For(r.Context(), delay) {
			return nil, r.Context().Err()
		}
		return up.RoundTrip(r)
	}
}

func TestARollbackAmongUnpulledImagesCountsUntilTheNextMove(t *testing.T) {
	withEachShape(t, func(f *factory) {
		f.want(2, f.check())
		f.releaseChecked()
		f.release(f.releases[1])
		f.want(4, f.check())

		f.prune(1)
		f.restart()
		f.objects.set(resource.Upstream{Offline: true})
		f.want(4, f.check())

		f.objects.set(resource.Upstream{})
		f.pass(time.Minute)
		f.releaseChecked()
		f.fail(unreachable)
		f.want(1, f.pullOn(new(machine)))
	})
}

func TestAWithdrawnImageStaysAwayAfterTheNextMove(t *testing.T) {
	withEachShape(t, func(f *factory) {
		f.want(2, f.check())
		f.releasePulled()
		f.release(f.releases[1])
		f.want(4, f.check())
		f.releaseChecked()

		f.fail(unreachable)
		if got := f.check(); got < 4 {
			f.t.Errorf("got version %d", got)
		}
	})
}

func TestALayerInAnotherRepositoryProvesOnlyItsOwnArtifact(t *testing.T) {
	model := func(weights, licence string) ocitest.Image {
		return ocitest.New(ocitest.NewBlob("text/plain", "{}"), ocitest.Noise(weights, 100), ocitest.Noise(licence, 100))
	}

	for staged, want := range map[string]int{"unrelated": 1, "new": 3} {
		inFactory(t, resource.Upstream{}, func(f *factory) {
			f.release(model("old", "old licence"))
			f.want(1, f.pullOn(new(machine)))
			f.release(model(staged, "new licence"))
			f.inStaging(func() { f.want(2, f.pullOn(new(machine))) })
			f.release(model("new", "new licence"))
			f.want(3, f.check())

			f.fail(unreachable)
			f.want(want, f.check())
		})
	}
}
