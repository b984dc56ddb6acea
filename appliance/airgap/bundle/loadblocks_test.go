package bundle_test

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/registry"
)

// pushers lets everybody push, and has no administrator.
type pushers struct{}

func (pushers) Authorize(http.ResponseWriter, *http.Request, ...registry.Access) (registry.Caller, error) {
	return registry.Caller{Name: "ci"}, nil
}

func TestALoadSkipsBlockedImagesBeforeTheirLayers(t *testing.T) {
	near := newSite(t)
	fixed, bad := near.push("app", "fixed", 1, nil, 100), near.push("app", "bad", 2, nil, 100)
	near.push("app", "sha256-"+bad.Digest.Encoded()+".sig", 3, nil, 100)
	near.put("app", "index", ocitest.Index(fixed.entry(), bad.entry(), near.push("app", "", 4, nil, 100).entry()))
	dir, _ := create(t, near, request("app:bad", "app:index", "app:fixed"))
	b, err := bundle.Open(dir, nil)
	near.must(err)
	for _, far := range []*site{newSite(t), newSiteWith(t, pushers{})} {
		admissiontest.Block(t, far.meta, bad.Digest, far.push("app", "fixed", 5, nil, 100).Digest)
		l := bundle.Loader{To: far.target()}
		diff, err := l.Diff(t.Context(), b)
		far.must(err)
		r, err := l.Load(t.Context(), b)
		far.must(err)
		if len(r.Refused) != 2 || !r.Refused[0].Blocked || r.Blobs != len(fixed.blobs) || r.Manifests != 1 {
			t.Errorf("got %+v, want two blocked names, and only the parts of app:fixed", r)
		}
		if !slices.Equal(diff.Refused, r.Refused) || diff.Blobs != r.Blobs {
			t.Errorf("the comparison is %+v, but the load %+v", diff, r)
		}
		far.holds("app", "fixed", fixed)
	}
}

func TestALoadGoesOnAfterALateBlock(t *testing.T) {
	near, far := newSite(t), newSite(t)
	bad, good := near.push("app", "a", 1, nil, 100), near.push("app", "b", 2, nil, 100)
	dir, _ := create(t, near, request("app:a", "app:b"))
	b, err := bundle.Open(dir, nil)
	near.must(err)
	admissiontest.Block(t, far.meta, ocitest.NewImage("other").Digest)
	far.answer(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut {
			admissiontest.Block(t, far.meta, bad.Digest)
		}
		return false
	})
	if r, err := (bundle.Loader{To: far.target()}).Load(t.Context(), b); err != nil || len(r.Refused) != 1 {
		t.Errorf("got %+v, %v", r, err)
	}
	far.holds("app", "b", good)
}

func TestAHaveListSkipsABlockedImageThatItCannotRead(t *testing.T) {
	far := newSiteWith(t, pushers{})
	bad, good := far.push("app", "a", 1, nil, 100), far.push("app", "b", 2, nil, 100)
	admissiontest.Block(t, far.meta, bad.Digest)
	if h, err := far.target().Have(t.Context()); err != nil || len(h.Skipped) != 1 || len(h.Blobs) != len(good.blobs) {
		t.Errorf("got %+v, %v, want the blobs of app:b, and app:a skipped", h, err)
	}
}

func TestAHaveListSkipsWhatTheGateDeniesWithoutWaiting(t *testing.T) {
	far := newSiteWith(t, pushers{}) // it reports no rights, so nobody is exempt
	admissiontest.Gate(t, far.meta, "prod/*")
	far.push("prod/app", "a", 1, nil, 100)
	bad, good := far.push("prod/app", "b", 2, nil, 100), far.push("prod/app", "c", 3, nil, 100)
	admissiontest.Judge(t, far.meta, "prod/app", bad.Digest, "1 critical")
	admissiontest.Judge(t, far.meta, "prod/app", good.Digest, "")
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second) // less than a pull waits for a scan
	defer cancel()
	if h, err := far.target().Have(ctx); err != nil || len(h.Skipped) != 2 || len(h.Blobs) != len(good.blobs) {
		t.Errorf("got %+v, %v, want the blobs of prod/app:c, and the others skipped", h, err)
	}
}
