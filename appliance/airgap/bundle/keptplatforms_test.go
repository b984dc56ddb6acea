package bundle_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
)

// layouts returns a source with one layout for each image. All have the name app:1.
func layouts(t *testing.T, images ...ocitest.Image) bundle.Source {
	t.Helper()
	var dirs []string
	for _, i := range images {
		dirs = append(dirs, i.WriteLayout(t, t.TempDir(), "1"))
	}
	return openAsApp(t, dirs...)
}

func openAsApp(t *testing.T, dirs ...string) bundle.Source {
	t.Helper()
	from, err := archive.OpenAs("app", dirs...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = from.Close() })
	return from
}

// loadKeeping compares and then loads a source. Both must agree.
func (s *site) loadKeeping(from bundle.Source) bundle.LoadReport {
	s.t.Helper()
	l := bundle.Loader{To: s.target(), KeepPlatforms: true}
	c, err := l.Diff(s.t.Context(), from)
	s.must(err)
	r, err := l.Load(s.t.Context(), from)
	s.must(err)

	moves := slices.DeleteFunc(c.Names, func(d bundle.Difference) bool { return d.Name != "app:1" })
	if len(moves) != r.Tags || !slices.Equal(c.Untagged, r.Untagged) || !slices.Equal(c.Warnings, r.Warnings) {
		s.t.Errorf("the comparison is %+v, but the report is %+v", c, r)
	}
	return r
}

func TestAnArchiveOfOnePlatformTakesNoOtherFromATag(t *testing.T) {
	amd64, arm64, newer := buildFor("amd64", "1"), buildFor("arm64", "1"), buildFor("amd64", "2")
	both, three := ocitest.Index(amd64, arm64), ocitest.Index(amd64, arm64, buildFor("s390x", "1"))

	type images = []ocitest.Image
	for name, c := range map[string]struct {
		before, archives images
		want             ocitest.Image
		refused          int
	}{
		"another architecture":     {images{amd64}, images{arm64}, amd64, 1},
		"an index of one platform": {images{amd64}, images{ocitest.Index(arm64)}, amd64, 1},
		"one platform over two":    {images{both}, images{newer}, both, 1},
		"a part of the index":      {images{both}, images{arm64}, both, 0},
		"two archives at once":     {nil, images{amd64, arm64}, amd64, 1},
		"the same two again":       {images{amd64}, images{amd64, arm64}, amd64, 1},
		"an update of both":        {images{amd64}, images{arm64, newer}, newer, 1},
		"a higher level":           {images{amd64}, images{ocitest.Index(newer.On("amd64/v3"))}, amd64, 1},
		"a newer build":            {images{amd64}, images{newer}, newer, 0},
		"two platforms over one":   {images{amd64}, images{both}, both, 0},
		"a dropped platform":       {images{three}, images{both}, both, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			for _, i := range c.before {
				s.put("app", "1", i)
			}

			if r := s.loadKeeping(layouts(t, c.archives...)); len(r.Untagged) != c.refused {
				t.Errorf("the report is %+v", r)
			}
			s.holds("app", "1", image{Descriptor: c.want.Descriptor})
		})
	}
}

// containerd exports the manifests of all platforms, but only the layers of its own.
func TestAPlatformWithoutLayersDoesNotReplaceAnImage(t *testing.T) {
	old, unfetched := buildFor("amd64", "1"), ocitest.NewImage("new", []byte("unfetched")).On("amd64")
	dir := ocitest.Index(unfetched, buildFor("arm64", "2")).WriteLayout(t, t.TempDir(), "1")
	layer := manifest.Stored(unfetched.Payload).Layers[0].Digest

	s := newSite(t)
	s.put("app", "1", old)
	s.must(os.Remove(filepath.Join(dir, "blobs", "sha256", layer.Encoded())))

	if r := s.loadKeeping(openAsApp(t, dir)); len(r.Untagged) != 1 {
		t.Errorf("the report is %+v", r)
	}
	s.holds("app", "1", image{Descriptor: old.Descriptor})
}

func TestATagStaysIfItsPlatformsAreUnknown(t *testing.T) {
	old, arm64 := buildFor("amd64", "1"), buildFor("arm64", "1")
	both := ocitest.Index(buildFor("amd64", "2"), arm64)

	for name, c := range map[string]struct {
		status  int
		state   admission.State
		archive ocitest.Image
		stays   bool
	}{
		"an error":                      {http.StatusInternalServerError, "", arm64, true},
		"a scan that may pass":          {http.StatusForbidden, admission.Waiting, arm64, true},
		"an image that no machine gets": {http.StatusForbidden, admission.Failed, arm64, false},
		"several platforms":             {http.StatusInternalServerError, "", both, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.put("app", "1", old)
			s.answer(func(w http.ResponseWriter, r *http.Request) bool {
				fails := r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, old.Digest.String())
				if fails {
					w.Header().Set(admission.Header, string(c.state))
					w.WriteHeader(c.status)
				}
				return fails
			})

			r := s.loadKeeping(layouts(t, c.archive))
			isNamed := strings.Contains(fmt.Sprint(r.Untagged), "cannot compare")
			if isNamed != c.stays || isNamed != (r.Tags == 0) {
				t.Errorf("the report is %+v", r)
			}
		})
	}
}

func TestAnotherRegistryKeepsATagThatItFailsToShow(t *testing.T) {
	old := buildFor("amd64", "1")
	config := manifest.Stored(old.Payload).Config.Digest.String()

	for name, fault := range map[string]func(*http.Request) int{
		"no fault": func(*http.Request) int { return 0 },
		"the tag fails": func(r *http.Request) int {
			if r.Method != http.MethodPut && strings.HasSuffix(r.URL.Path, "/manifests/1") {
				return http.StatusBadGateway
			}
			return 0
		},
		"the manifest is denied": func(r *http.Request) int {
			if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, old.Digest.String()) {
				return http.StatusForbidden
			}
			return 0
		},
		"the configuration is late": func(r *http.Request) int {
			if strings.HasSuffix(r.URL.Path, config) {
				time.Sleep(time.Minute) //nolint:forbidigo // of a bubble
				return http.StatusGatewayTimeout
			}
			return 0
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			far, l := &minimal{}, bundle.Loader{KeepPlatforms: true}
			if _, err := far.load(t, l, layouts(t, old)); err != nil {
				t.Fatal(err)
			}

			far.before = fault
			r, err := far.load(t, l, layouts(t, buildFor("arm64", "1")))
			if err != nil || len(r.Untagged) != 1 || !slices.Equal(far.content["app/manifests/1"], old.Payload) {
				t.Errorf("%s: %v; the report is %+v", name, err, r)
			}
		})
	}
}

func TestAnotherSkerryReplacesAnImageThatNoMachineGets(t *testing.T) {
	old := buildFor("amd64", "1")

	for state, kept := range map[admission.State]int{admission.Blocked: 0, admission.Failed: 0, admission.Waiting: 1} {
		s := newSite(t)
		s.put("app", "1", old)
		s.answer(func(w http.ResponseWriter, r *http.Request) bool {
			denies := r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, old.Digest.String())
			if denies {
				w.Header().Set(admission.Header, string(state))
				w.WriteHeader(http.StatusForbidden)
			}
			return denies
		})

		l := bundle.Loader{To: s.creator().From.Target("far.test", "", false), KeepPlatforms: true}
		if r, err := l.Load(t.Context(), layouts(t, buildFor("amd64", "2"))); err != nil || len(r.Untagged) != kept {
			t.Errorf("%s: %v; the report is %+v", state, err, r)
		}
	}
}

func TestOneLateResponseDoesNotHoldBackTheOtherTags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		versions := func(age string) (all []ocitest.Image) {
			for n := range 3 * remote.ImagesMax { // more than a load works on at once
				all = append(all, buildFor("amd64", fmt.Sprint(age, n)))
			}
			return all
		}
		open := func(images []ocitest.Image) bundle.Source {
			var dirs []string
			for n, i := range images {
				dirs = append(dirs, i.WriteLayout(t, t.TempDir(), fmt.Sprint(n)))
			}
			return openAsApp(t, dirs...)
		}

		far, l, old := &minimal{}, bundle.Loader{KeepPlatforms: true}, versions("old")
		if _, err := far.load(t, l, open(old)); err != nil {
			t.Fatal(err)
		}

		far.before = func(r *http.Request) int {
			if strings.HasSuffix(r.URL.Path, manifest.Stored(old[0].Payload).Config.Digest.String()) {
				far.mu.Unlock() // the other requests go on
				defer far.mu.Lock()
				time.Sleep(time.Minute) //nolint:forbidigo // of a bubble
				return http.StatusGatewayTimeout
			}
			return 0
		}
		if r, err := far.load(t, l, open(versions("new"))); err != nil || len(r.Untagged) != 1 {
			t.Errorf("%v; %d tags stay", err, len(r.Untagged))
		}
	})
}
