package bundle_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// lose makes the site answer 404 for the given digests.
func (s *site) lose(all ...digest.Digest) {
	s.answer(func(w http.ResponseWriter, r *http.Request) bool {
		lost := slices.ContainsFunc(all, func(d digest.Digest) bool { return strings.HasSuffix(r.URL.Path, d.String()) })
		if lost {
			w.WriteHeader(http.StatusNotFound)
		}
		return lost
	})
}

// createLacking creates a bundle that must lack some images, and returns the messages about them.
func createLacking(t *testing.T, s *site, dir string, q bundle.Request) []string {
	t.Helper()
	lacking := new(bundle.LackingError)
	if _, err := s.creator().Create(t.Context(), dir, q); !errors.As(err, &lacking) {
		t.Fatalf("got %v, want a LackingError", err)
	}
	return lacking.Images
}

// The garbage collection of old registries removed layers that were in use.
func TestALostLayerKeepsOnlyItsImageOut(t *testing.T) {
	near, far := newSite(t), newSite(t)
	first, lost := near.push("a", "1", 1, nil, 2*mib, 10), near.push("a", "2", 2, nil, 100, 2*mib+5, 300)
	last, arm := near.push("a", "3", 3, nil, mib+7), near.push("b", "", 4, nil, 500)
	near.push("b", "", 2, nil, 100, 2*mib+5, 300)
	list := near.put("b", "multi", ocitest.Index(arm.entry().On("arm64"), lost.entry().On("amd64")))

	near.lose(lost.blobs[1].Digest)
	dir := t.TempDir()
	why := createLacking(t, near, dir, request("a:*", "b:multi"))
	if len(why) != 2 || !strings.HasPrefix(why[0], "a:2: fetch "+lost.blobs[1].Digest.String()) ||
		!strings.HasPrefix(why[1], "linux/amd64 of b:multi: fetch ") {
		t.Errorf("lacking: %q", why)
	}
	if r := load(t, dir, far); len(r.Damaged) > 0 || r.Tags != 3 {
		t.Errorf("loaded: %+v", r)
	}
	far.holds("a", "1", first)
	far.holds("a", "3", last)
	far.holds("b", "multi", image{list, arm.blobs})
	far.do(http.MethodHead, "/v2/a/manifests/2", "", http.StatusNotFound)
}

func TestALayerWithOtherBytesKeepsOnlyItsImageOut(t *testing.T) {
	near, far := newSite(t), newSite(t)
	bad, good := near.push("a", "1", 1, nil, 100), near.push("a", "2", 2, nil, 200)
	near.answer(func(w http.ResponseWriter, r *http.Request) bool {
		spoilt := r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, bad.blobs[0].Digest.String())
		if spoilt {
			_, _ = w.Write(make([]byte, 100))
		}
		return spoilt
	})
	dir := t.TempDir()
	if why := createLacking(t, near, dir, request("a:1", "a:2")); len(why) != 1 || !strings.HasPrefix(why[0], "a:1: ") {
		t.Errorf("lacking: %q", why)
	}
	load(t, dir, far)
	far.holds("a", "2", good)
}

// After the image has been pushed again, the same request creates the bundle.
func TestABundleOfALostImageBeginsAnew(t *testing.T) {
	near, far := newSite(t), newSite(t)
	one := near.push("a", "1", 1, nil, 2*mib, 100)
	near.lose(one.blobs[1].Digest)
	dir := t.TempDir()
	createLacking(t, near, dir, request("a:1"))
	if bundle.IsBundle(dir) {
		t.Error("files of a bundle without images are left")
	}
	near.lose()
	if _, err := near.creator().Create(t.Context(), dir, request("a:1")); err != nil {
		t.Fatal(err)
	}
	load(t, dir, far)
	far.holds("a", "1", one)
}

// A registry may have an index with only some of its images, for example after skerry import --platform.
func TestAnIndexWithoutSomeOfItsImagesIsCarried(t *testing.T) {
	near, far := newSite(t), newSite(t)
	multi(near, "a", "v1")
	arm := near.push("a", "arm64", 2, nil, 100)
	amd := near.push("a", "amd64", 1, nil, 100)
	near.lose(amd.Digest)
	dir := t.TempDir()
	why := createLacking(t, near, dir, request("a:v1"))
	if want := []string{"linux/amd64 of a:v1: the registry does not have it"}; !slices.Equal(why, want) {
		t.Errorf("lacking: %q, want %q", why, want)
	}
	load(t, dir, far)
	far.do(http.MethodHead, "/v2/a/manifests/v1", "", http.StatusOK)
	far.holds("a", arm.Digest.String(), arm)

	near.lose(amd.Digest, arm.Digest)
	why = createLacking(t, near, t.TempDir(), request("a:v1"))
	if want := []string{"a:v1: the registry has the index, but none of its images"}; !slices.Equal(why, want) {
		t.Errorf("lacking: %q, want %q", why, want)
	}
}
