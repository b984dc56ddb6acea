package cache_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func signatureOf(d digest.Digest) meta.Tag { return meta.Tag(trust.Tag(d)) }

// withImage runs a test in a world that has cached the unsigned image d.
func withImage(t *testing.T, test func(w *world, d digest.Digest)) {
	inWorld(t, resource.Upstream{FreshFor: time.Minute}, func(w *world) {
		w.pull("a")
		test(w, w.far.put("a", "a"))
	})
}

// wantTags requests tags as the registry does, and checks the result: found, 404, stale 404 or failure.
func (w *world) wantTags(want string, tags ...meta.Tag) {
	w.t.Helper()
	for _, tag := range tags {
		var err error
		if d, _ := w.refresh(tag); d == "" {
			err = w.cache.Manifest(w.request(), app, tag, "")
		}
		got := "404"
		switch said, is := errors.AsType[*remote.Error](err); {
		case err == nil:
			got = "found"
		case !is || said.Status != http.StatusNotFound:
			got = "failure"
		case errors.Is(err, remote.ErrStale):
			got = "stale 404"
		}
		if got != want {
			w.t.Errorf("%s: %s (%v), want %s", tag, got, err, want)
		}
	}
}

func (w *world) restartInOutage() {
	w.far.away.Store(true)
	w.stop()
	w.start()
}

func (w *world) wantRecords(kind string, want int) {
	w.t.Helper()
	if all, err := w.meta.Resources(kind); err != nil || len(all) != want {
		w.t.Errorf("%d records of the kind %s (%v), want %d", len(all), kind, err, want)
	}
}

// importOf returns the graph of an import of the image d.
func importOf(d digest.Digest, gaps ...graph.Gap) graph.Graph {
	return graph.Graph{Nodes: []graph.Node{{Digest: d}}, Gaps: gaps}
}

func TestOnlyAbsentAttachmentsOfCachedImagesOutlastARestart(t *testing.T) {
	withImage(t, func(w *world, d digest.Digest) {
		others := []meta.Tag{"latest", signatureOf(d) + "2", signatureOf(digestOf("z"))}
		w.wantTags("404", append(meta.AttachedTags(d), others...)...)
		w.wantRecords("AbsentTag", 4)
		w.pull("b")
		w.restartInOutage()
		w.takes(0, func() { w.wantTags("stale 404", meta.AttachedTags(d)...) })
		w.wantTags("failure", others...)
		w.wantTags("failure", signatureOf(w.far.put("b", "b")))
	})
}

func TestAFailureNeitherRecordsNorErasesAnAbsence(t *testing.T) {
	for _, status := range []int{401, 429, 500, 503, reset} {
		withImage(t, func(w *world, d digest.Digest) {
			w.wantTags("404", signatureOf(d))
			w.pass(time.Minute)
			w.far.answer(0, slices.Repeat([]int{status}, 100)...)
			w.wantTags("failure", graph.FallbackTag(d)+".att")
			w.wantTags("stale 404", signatureOf(d))
			w.wantRecords("AbsentTag", 1)
		})
	}
}

func TestAnAbsentSignatureWaitsOnceForAHangingUpstream(t *testing.T) {
	withImage(t, func(w *world, d digest.Digest) {
		w.wantTags("404", signatureOf(d))
		w.far.answer(time.Hour)
		w.pass(time.Minute)
		for range 40 { // some requests see the end of a lookup
			began := time.Now()
			if w.wantTags("stale 404", signatureOf(d)); time.Since(began) > 3*time.Second {
				w.t.Errorf("the client waited %v", time.Since(began))
			}
			w.pass(time.Second)
		}
		w.pass(time.Minute)
	})
}

func TestAbsencesAreWrittenOnceAndRemovedWithTheImage(t *testing.T) {
	withImage(t, func(w *world, d digest.Digest) {
		for round := range 3 {
			before := w.meta.ResourceGeneration()
			w.wantTags("404", signatureOf(d))
			w.cache.NoteAttachments(w.t.Context(), app, importOf(d))
			if wrote := w.meta.ResourceGeneration() != before; wrote != (round == 0) {
				w.t.Errorf("round %d: wrote = %t", round, wrote)
			}
			w.pass(3 * time.Hour)
		}
		w.must(w.meta.DeleteManifest(w.t.Context(), app, d, "admin"))
		w.restartInOutage()
		w.wantTags("failure", signatureOf(d))
		w.pass(time.Minute) // some nodes run only briefly
		w.wantRecords("AbsentTag", 0)
		w.wantRecords("AttachmentsComplete", 0)
	})
}

func TestALaterSignatureIsFound(t *testing.T) {
	withImage(t, func(w *world, d digest.Digest) {
		w.wantTags("404", signatureOf(d))
		w.far.put(trust.Tag(d), "s")
		w.pass(5 * time.Second)
		w.wantTags("found", signatureOf(d))
		w.wantRecords("AbsentTag", 0)
	})
}

func TestASignatureThatCannotBeStoredIsNotAbsent(t *testing.T) {
	withImage(t, func(w *world, d digest.Digest) {
		w.wantTags("404", signatureOf(d))
		w.cache.NoteAttachments(w.t.Context(), app, importOf(d))
		w.far.content.Store(trust.Tag(d), []byte(`{"schemaVersion":2}`))
		w.pass(5 * time.Second)
		w.wantTags("failure", signatureOf(d))
		w.restartInOutage()
		w.wantTags("failure", signatureOf(d))
	})
}

// An admission controller looks for the signature just before a machine pulls the image.
func TestAnAbsenceFromBeforeThePullIsRecorded(t *testing.T) {
	withImage(t, func(w *world, _ digest.Digest) {
		tag := signatureOf(w.far.put("b", "b"))
		w.wantTags("404", tag)
		w.pull("b")
		w.wantTags("404", tag)
		w.restartInOutage()
		w.wantTags("stale 404", tag)
	})
}

func TestPlatformsThatWereNotPulledKeepTheirAbsences(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		platform := w.far.put("a", "a")
		index := fmt.Appendf(nil, `{"schemaVersion":2,"manifests":[{"digest":%q}]}`, platform)
		w.must(w.meta.Import(w.t.Context(), meta.Import{
			Repo: app, Digest: digest.FromBytes(index), MediaType: ocispec.MediaTypeImageIndex, Payload: index,
			Manifests: []digest.Digest{platform}, Origin: meta.Origin{Name: "up.test/org/app", Via: app}, Actor: "import",
		}))
		w.wantTags("404", signatureOf(platform))
		w.wantReferrers("cosign", platform, "0")
		w.pass(6 * time.Hour)
		w.restartInOutage()
		w.wantTags("stale 404", signatureOf(platform), graph.FallbackTag(platform))
		w.wantReferrers("cosign", platform, "0 stale")
		w.must(w.meta.DeleteManifest(w.t.Context(), app, digest.FromBytes(index), "admin"))
		w.pass(6 * time.Hour)
		w.wantRecords("AbsentTag", 0)
		w.wantRecords("EmptyReferrers", 0)
	})
}

func TestOnlyACompleteImportShowsAbsences(t *testing.T) {
	withImage(t, func(w *world, d digest.Digest) {
		w.restartInOutage()
		stale := graph.Gap{Parent: d, Attached: true}
		lost := graph.Gap{Parent: d, Attached: true, Digest: digestOf("s"), Tag: trust.Tag(d)}
		for _, step := range []struct {
			imported       graph.Graph
			tag, referrers string
		}{
			{importOf(d, stale), "failure", "failure"},
			{importOf(d), "stale 404", "0 stale"},
			{importOf(d, stale), "stale 404", "0 stale"},
			{importOf(d, lost), "failure", "failure"},
		} {
			w.cache.NoteAttachments(w.t.Context(), app, step.imported)
			w.wantTags(step.tag, meta.AttachedTags(d)...)
			w.wantReferrers("cosign", d, step.referrers)
		}
	})
}

func TestAnImageOfARolloutNeedsNoUpstream(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		d := w.far.put("a", "a")
		centre := meta.Origin{Name: "centre.test/" + app, Via: app}
		w.must(w.cache.ImportManifest(w.t.Context(), cache.ManifestImport{Repo: app, Digest: d, Actor: "rollout"}, centre))
		w.restartInOutage()
		w.wantTags("stale 404", meta.AttachedTags(d)...)
	})
}
