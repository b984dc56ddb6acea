package bundle_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// The site plays all hosts, so the paths tell the places apart.
func TestImagesComeFromMirrorsAndKeepTheirNames(t *testing.T) {
	near, far := newSite(t), newSite(t)
	images := map[string]image{
		"1": near.push("m/v.test/app", "1", 1, nil, 100),
		"2": near.push("second", "2", 2, nil, 100),
		"3": near.push("app", "3", 3, nil, 100),
		"4": near.push("m/app", "3", 4, nil, 100), // only its digest may be searched here
	}
	c := near.creator()
	c.From.Mirrors = &bundle.Mirrors{}
	c.From.Mirrors.Add(bundle.Mirror{Location: "m.test/m"})
	c.From.Mirrors.Add(bundle.Mirror{Source: "v.test/app", Location: "m.test/second"})
	q := bundle.Request{PartSize: 1 << 20, Images: []string{
		"v.test/app:1", "v.test/app:2", "v.test/app:3", "v.test/app:4@" + images["4"].Digest.String(),
	}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	near.answer(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/blobs/") {
			cancel()
		}
		return false
	})
	dir := t.TempDir()
	if _, err := c.Create(ctx, dir, q); !errors.Is(err, context.Canceled) {
		t.Fatalf("the first run: %v", err)
	}
	_, err := near.creator().Create(t.Context(), dir, q) // the unfinished bundle knows the places
	near.must(err)
	b, err := bundle.Open(dir, nil)
	near.must(err)
	defer b.Close()
	_, err = bundle.Loader{To: far.target()}.Load(t.Context(), b)
	near.must(err)
	for tag, i := range images {
		far.holds("v.test/app", tag, i)
	}

	c.From.Mirrors.Add(bundle.Mirror{Location: "m.test/only", Exclusive: true})
	_, _, err = c.From.Manifest(t.Context(), "v.test/app:3")
	if err == nil || !strings.Contains(err.Error(), "m.test/second") || !strings.Contains(err.Error(), "m.test/only") {
		t.Errorf("with an exclusive mirror: %v, want an error with each place", err)
	}
}

func TestABundleNamesAMirrorThatHasFailed(t *testing.T) {
	near := newSite(t)
	near.push("app", "1", 1, nil, 100)
	near.answer(func(w http.ResponseWriter, r *http.Request) bool {
		ofMirror := strings.HasPrefix(r.URL.Path, "/v2/m/")
		if ofMirror {
			w.WriteHeader(http.StatusBadGateway)
		}
		return ofMirror
	})

	c := near.creator()
	c.From.Mirrors = &bundle.Mirrors{}
	c.From.Mirrors.Add(bundle.Mirror{Location: "m.test/m"})
	x, err := c.Create(t.Context(), t.TempDir(), bundle.Request{PartSize: 1 << 20, Images: []string{"v.test/app:1"}})
	if err != nil || len(x.Foreign) != 1 || !strings.Contains(x.Foreign[0], "m.test/m") {
		t.Errorf("%v, warnings %q", err, x.Foreign)
	}
}
