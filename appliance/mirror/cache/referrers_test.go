package cache_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// attach gives an image referrers, which are listed as cosign 3.0 lists them. The layer s of the last one is a bundle.
func (g *fakeRegistry) attach(to digest.Digest, n int) {
	const empty = "application/vnd.oci.empty.v1+json"
	g.put("blobs", "e", "s")
	var entries []string
	for i := range n {
		layerType := fmt.Sprint("text/note", i)
		if i == n-1 {
			layerType = "application/vnd.dev.sigstore.bundle.v0.3+json"
		}
		m := fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"config":{"mediaType":%q,"digest":%q,"size":%d},
			"layers":[{"mediaType":%q,"digest":%q,"size":%d}],"subject":{"mediaType":%q,"digest":%q,"size":1}}`,
			imageType, empty, digestOf("e"), layerSize, layerType, digestOf("s"), layerSize, imageType, to)
		g.content.Store(digest.FromBytes(m).String(), m)
		entries = append(entries, fmt.Sprintf(`{"mediaType":%q,"artifactType":%q,"digest":%q,"size":%d}`,
			imageType, empty, digest.FromBytes(m), len(m)))
	}
	index := fmt.Appendf(nil, `{"schemaVersion":2,"manifests":[%s]}`, strings.Join(entries, ","))
	g.content.Store(string(graph.FallbackTag(to)), index)
	g.content.Store(digest.FromBytes(index).String(), index)
}

// wantReferrers checks what a client gets for the referrers of d: a number, which may be stale, or a failure.
func (w *world) wantReferrers(client string, d digest.Digest, want string) {
	w.t.Helper()
	r := w.request()
	r.Header.Set("User-Agent", client)
	failed := w.cache.Refer(r, app, d)
	here, _, err := w.meta.Referrers(app, d, "", "", 1000)
	w.must(err)
	got := fmt.Sprint(len(here))
	if failed != nil && strings.Contains(failed.Error(), "not cached") {
		got = "failure"
	} else if failed != nil {
		got += " stale"
	}
	if got != want {
		w.t.Errorf("%s gets %s (%v), want %s", client, got, failed, want)
	}
}

func TestReferrersThatWereNeverListedAreNotEmpty(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		listed, unlisted := w.far.put("a", "a"), w.far.put("b", "b")
		w.pull("a")
		w.pull("b")
		w.wantReferrers("cosign", listed, "0")
		w.far.away.Store(true)
		w.stop()
		w.start()
		gone := meta.Resource{Kind: "EmptyReferrers", Namespace: app, Name: digestOf("z").String(), Doc: []byte("{}")}
		_, err := w.meta.PutResource(w.t.Context(), gone)
		w.must(err)
		w.pass(6 * time.Hour)
		if _, err := w.meta.Resource(gone.Kind, app, gone.Name); !errors.Is(err, meta.ErrNotFound) {
			w.t.Errorf("the record of a deleted manifest is kept (%v)", err)
		}
		w.wantReferrers("cosign", listed, "0 stale")
		w.wantReferrers("cosign", unlisted, "failure")
		w.wantReferrers("containerd/v2.2.0", unlisted, "0 stale")
		w.objects.set(resource.Upstream{Offline: true})
		w.wantReferrers("cosign", unlisted, "0 stale")
	})
}

func TestAllReferrersAreListedOnceWhileTheyAreFresh(t *testing.T) {
	inWorld(t, resource.Upstream{FreshFor: time.Minute}, func(w *world) {
		d := w.far.put("a", "a")
		w.pull("a")
		w.wantReferrers("oras", d, "0")
		w.far.attach(d, 101)
		w.pass(59 * time.Second)
		w.wantReferrers("oras", d, "0")
		w.pass(time.Second)
		w.wantReferrers("oras", d, "101")
	})
}

// anySignature is a policy that accepts an image if it has a signature.
func anySignature(_ trust.Image, find ...func() ([]trust.Signature, error)) (v trust.Verdict, err error) {
	all, err := find[0]()
	if len(all) == 0 && err == nil {
		err = &trust.RefusedError{Unsigned: true}
	}
	return v, err
}

func TestTheLastReferrerUnderTheFallbackTagIsVerifiedAndKept(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.cache.Admit = anySignature
		d := w.far.put("a", "a")
		w.far.attach(d, 40)
		w.pull("a")
		w.far.away.Store(true)
		w.wantReferrers("cosign", d, "1 stale")
		w.wantStored("aes")
	})
}

func TestAFailedSearchIsNoMissingSignature(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.cache.Admit = anySignature
		w.far.put("a", "a")
		w.far.answer(0, 0, http.StatusUnauthorized, http.StatusUnauthorized, http.StatusUnauthorized)
		if _, err := w.refresh("a"); err == nil || trust.Refused(err) {
			w.t.Errorf("got %v", err)
		}
	})
}

func TestA502IsNoEmptyListOfReferrers(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		d := w.far.put("a", "a")
		w.pull("a")
		// Each attempt requests the fallback tag, and then the list.
		w.far.answer(0, slices.Repeat([]int{http.StatusNotFound, http.StatusBadGateway}, 20)...)
		w.wantReferrers("cosign", d, "failure")
	})
}

func TestABlockedReferrerIsNamed(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		d := w.far.put("a", "a")
		w.far.attach(d, 2)
		index, _ := w.far.content.Load(string(graph.FallbackTag(d)))
		sbom := manifest.Stored(index.([]byte)).Manifests[0].Digest
		w.far.content.Store(sbom.String(), http.StatusPreconditionFailed)
		w.pull("a")
		w.wantReferrers("oras", d, "1 stale")
		err := w.cache.Refer(w.request(), app, d)
		if blocked, _ := errors.AsType[registry.BlockedReferrersError](err); len(blocked) != 1 || blocked[0] != sbom {
			w.t.Errorf("got %v, want an error that names %s", err, sbom)
		}
	})
}
