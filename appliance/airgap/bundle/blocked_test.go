package bundle_test

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

func TestABlockedTagOfAPatternIsLeftOut(t *testing.T) {
	s := newSite(t)
	s.push("team/app", "v1", 1, nil, 10)
	s.push("team/app", "v2", 2, nil, 10)
	c := s.creator()
	c.Named = func(context.Context) (bundle.ImageList, error) {
		return bundle.ImageList{
			Images: []string{"team/app:v*"}, Blocked: func(image string) bool { return image == "team/app:v2" },
		}, nil
	}
	x, err := c.Create(t.Context(), filepath.Join(t.TempDir(), "out"), bundle.Request{File: "list", PartSize: 1 << 30})
	if err != nil || !slices.Equal(x.Names(), []string{"team/app:v1"}) {
		t.Errorf("the bundle has %q: %v", x.Names(), err)
	}
}

// block makes the site respond with 412 for a manifest or a blob.
func (s *site) block(d digest.Digest) {
	s.answer(func(w http.ResponseWriter, r *http.Request) bool {
		blocked := strings.HasSuffix(r.URL.Path, d.String())
		if blocked {
			w.WriteHeader(http.StatusPreconditionFailed)
		}
		return blocked
	})
}

func TestABlockedAttachmentIsLeftOutAndNamed(t *testing.T) {
	near := newSite(t)
	tagged, referred := near.push("a", "1", 1, nil, 10), near.push("a", "2", 2, nil, 10)
	tag := "sha256-" + tagged.Digest.Encoded() + ".sbom"
	sbom, referrer := near.push("a", tag, 3, nil, 10), near.push("a", "", 4, &referred.Descriptor, 10)
	for _, c := range []struct {
		tag, name         string
		image, attachment image
	}{{"1", tag, tagged, sbom}, {"2", referrer.Digest.String(), referred, referrer}} {
		for _, d := range []digest.Digest{c.attachment.Digest, c.attachment.blobs[0].Digest} {
			near.block(d)
			dir, far := t.TempDir(), newSite(t)
			if why := createLacking(t, near, dir, request("a:"+c.tag)); len(why) != 1 || !strings.Contains(why[0], c.name) {
				t.Errorf("lacking: %q, want %s", why, c.name)
			}
			load(t, dir, far)
			far.holds("a", c.tag, c.image)
		}
	}
}

func TestABlockedLayerLeavesTheBundleOfOneImageUnfinished(t *testing.T) {
	near := newSite(t)
	platform := near.push("a", "", 1, nil, 10)
	near.put("a", "1", ocitest.Index(platform.entry().On("amd64")))
	near.block(platform.blobs[0].Digest)
	_, err := near.creator().Create(t.Context(), t.TempDir(), request("a:1"))
	if err == nil || errors.As(err, new(*bundle.LackingError)) {
		t.Errorf("got %v, want a failure that can be resumed", err)
	}
}

func TestAnImageFailsWithAnUnavailableAttachment(t *testing.T) {
	near := newSite(t)
	good := near.push("a", "good", 1, nil, 10)
	near.push("a", "", 2, &good.Descriptor, 10)
	tagged, referred := near.push("a", "tagged", 3, nil, 10), near.push("a", "referred", 4, nil, 10)
	platform := near.push("a", "", 5, nil, 10)
	near.put("a", "index", ocitest.Index(platform.entry().On("amd64")))
	for tag, attachment := range map[string]image{
		"tagged":   near.push("a", "sha256-"+tagged.Digest.Encoded()+".sig", 6, nil, 10),
		"referred": near.push("a", "", 7, &referred.Descriptor, 10),
		"index":    near.push("a", "", 8, &platform.Descriptor, 10),
	} {
		for _, failure := range []int{http.StatusBadGateway, cut, http.StatusTooManyRequests} {
			from := flaky{near, func(r *http.Request) int {
				if strings.HasSuffix(r.URL.Path, attachment.blobs[0].Digest.String()) {
					return failure
				}
				return 0
			}}
			wantFailedImage(t, from, "r.test/a:"+tag, failure == http.StatusTooManyRequests)
		}
	}
}

// wantFailedImage bundles an image alone, and with a:good. A rate limit concerns all images.
func wantFailedImage(t *testing.T, from flaky, name string, limited bool) {
	t.Helper()
	dir, lacking := t.TempDir(), new(bundle.LackingError)
	if err := from.create(t.TempDir(), name); err == nil || errors.As(err, &lacking) {
		t.Errorf("%s alone: got %v, want a failure that can be resumed", name, err)
	}
	err := from.create(dir, name, "r.test/a:good")
	if err == nil || errors.As(err, &lacking) == limited {
		t.Fatalf("%s: %v", name, err)
	}
	if limited {
		return
	}
	b, err := bundle.Open(dir, nil)
	from.site.must(err)
	if kept := b.Index.Repositories[0].Manifests; len(kept) != 2 || !strings.HasPrefix(lacking.Images[0], name+": ") {
		t.Errorf("%s: the bundle has %+v, and lacks %q", name, kept, lacking.Images)
	}
}
