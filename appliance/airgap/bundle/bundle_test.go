package bundle_test

import (
	"context"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

const mib = 1 << 20

func request(images ...string) bundle.Request { return bundle.Request{Images: images, PartSize: mib} }

func create(t *testing.T, s *site, q bundle.Request) (dir string, x bundle.Index) {
	t.Helper()
	dir = t.TempDir()
	x, err := s.creator().Create(t.Context(), dir, q)
	if err != nil {
		t.Fatal(err)
	}
	return dir, x
}

func load(t *testing.T, dir string, to *site) bundle.LoadReport {
	t.Helper()
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := bundle.Loader{To: to.target()}.Load(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// A bundle carries an index, its images and their attachments. A blob that two repositories share is sent once.
func TestImagesCrossTheGap(t *testing.T) {
	near, far := newSite(t), newSite(t)
	one := near.push("team/app", "", 1, nil, 3*mib, 10)
	two := near.push("team/app", "", 2, nil, 100_000)
	index := near.put("team/app", "v1", ocitest.Index(one.entry(), two.entry()))
	list := near.push("team/app", "", 3, &one.Descriptor, 500)
	signature := near.push("team/app", "sha256-"+index.Digest.Encoded()+".sig", 4, nil, 200)
	same := near.push("other", "x", 1, nil, 3*mib, 10)
	near.push("team/app", "v2", 5, nil, 77) // not part of the request

	dir, _ := create(t, near, request("team/app:v1", "other:x"))
	r := load(t, dir, far)
	far.holds("team/app", "v1", image{index, append(one.blobs, two.blobs...)})
	far.holds("team/app", "sha256-"+index.Digest.Encoded()+".sig", signature)
	far.holds("team/app", list.Digest.String(), list)
	far.holds("other", "x", same)
	far.do(http.MethodHead, "/v2/team/app/manifests/v2", "", http.StatusNotFound)
	if want := len(one.blobs) + len(two.blobs) + len(list.blobs) + len(signature.blobs); r.Blobs != want {
		t.Errorf("%d blobs were sent, want %d", r.Blobs, want)
	}
	if r := load(t, dir, far); r.Blobs+r.Manifests+r.Tags != 0 {
		t.Errorf("loaded again it changed %+v", r)
	}
}

// A bundle that is interrupted at any byte resumes to the same result, even with garbage at the end. Complete blobs are
// not fetched again.
func TestAnInterruptedBundleGoesOn(t *testing.T) {
	near := newSite(t)
	near.push("a", "1", 1, nil, 2*mib, 300_000, 5, mib)
	near.push("b", "1", 2, nil, mib, 100)
	q := request("a:1", "b:1")
	_, whole := create(t, near, q)

	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		dir := t.TempDir()
		var x bundle.Index
		err := context.Canceled
		for tries := 0; err != nil; tries++ {
			if !errors.Is(err, context.Canceled) || tries > 100 {
				t.Fatalf("seed %d: %v", seed, err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			c, left := near.creator(), random.Int64N(3*mib)
			var first atomic.Int64
			c.Progress = func(done, _ int64) {
				first.CompareAndSwap(0, done)
				if done-first.Load() > left {
					cancel()
				}
			}
			x, err = c.Create(ctx, dir, q)
			cancel()
			if err != nil && random.IntN(3) == 0 {
				spoil(t, dir, random)
			}
		}
		if len(x.Parts) != len(whole.Parts) {
			t.Fatalf("seed %d: %d parts, want %d", seed, len(x.Parts), len(whole.Parts))
		}
		for i, p := range x.Parts {
			if p != whole.Parts[i] {
				t.Errorf("seed %d: part %+v, want %+v", seed, p, whole.Parts[i])
			}
		}
		b, err := bundle.Open(dir, nil)
		if err != nil {
			t.Fatal(err)
		}
		if damaged, err := b.Verify(t.Context(), func(int64, int64) {}); err != nil || len(damaged) > 0 {
			t.Errorf("seed %d: damaged %v %v", seed, damaged, err)
		}
	}
}

// spoil damages the last part as a power cut may.
func spoil(t *testing.T, dir string, random *rand.Rand) {
	t.Helper()
	parts, err := filepath.Glob(filepath.Join(dir, "part-*.tar"))
	if err != nil || len(parts) == 0 {
		return
	}
	f, err := os.OpenFile(parts[len(parts)-1], os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(make([]byte, 3000), random.Int64N(info.Size()+1)); err != nil {
		t.Fatal(err)
	}
}

// If a download breaks off, Create requests the rest with a Range header.
func TestWhatBreaksOffIsFetchedFromThere(t *testing.T) {
	near := newSite(t)
	i := near.push("a", "1", 1, nil, 3*mib)
	var ranges []string
	near.answer(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodGet || !strings.HasSuffix(r.URL.Path, i.blobs[0].Digest.String()) {
			return false
		}
		ranges = append(ranges, r.Header.Get("Range"))
		if len(ranges) == 1 {
			w.Header().Set("Content-Length", "3145728")
			_, _ = w.Write(make([]byte, mib)) // these bytes are also wrong
			panic(http.ErrAbortHandler)
		}
		return false
	})
	dir, _ := create(t, near, request("a:1"))
	far := newSite(t)
	load(t, dir, far)
	far.holds("a", "1", i)
	if len(ranges) != 3 || !strings.HasPrefix(ranges[1], "bytes=") || ranges[2] != "" {
		t.Errorf("asked for %q: want all, then the rest, and then, as the sum is wrong, all", ranges)
	}
}

func TestABundleSaysWhatIsWrongWithIt(t *testing.T) {
	near, far := newSite(t), newSite(t)
	near.push("a", "1", 1, nil, 3*mib)
	dir, _ := create(t, near, request("a:1"))
	f, err := os.OpenFile(filepath.Join(dir, "part-0002.tar"), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte("?"), 12345); err != nil {
		t.Fatal(err)
	}
	_ = f.Close()

	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	damaged, err := b.Verify(t.Context(), func(int64, int64) {})
	if err != nil || len(damaged) != 1 || damaged[0].Name != "part-0002.tar" {
		t.Errorf("damaged are %v %v, want part-0002.tar", damaged, err)
	}
	r, err := bundle.Loader{To: far.target()}.Load(t.Context(), b)
	if err != nil || len(r.Damaged) != 1 || r.Damaged[0].Name != "a:1" ||
		!strings.Contains(r.Damaged[0].Why, "corrupt, in part-0001.tar to part-0004.tar") {
		t.Errorf("loaded: %v %v", r.Damaged, err)
	}
	far.do(http.MethodHead, "/v2/a/manifests/1", "", http.StatusNotFound)

	if err := os.Remove(filepath.Join(dir, "part-0003.tar")); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(filepath.Join(dir, "part-0001.tar"), 1000); err != nil {
		t.Fatal(err)
	}
	if b, err = bundle.OpenIndex(dir, nil); err != nil {
		t.Fatal(err)
	}
	damaged, err = b.Verify(t.Context(), func(int64, int64) {})
	var why []string
	for _, p := range damaged {
		why = append(why, p.Name+": "+p.Why)
	}
	if want := []string{
		"part-0001.tar: it has 1000 bytes instead of 1048576",
		"part-0002.tar: it has other bytes than when it was written", "part-0003.tar: it is missing",
	}; err != nil || !slices.Equal(why, want) {
		t.Errorf("damaged are %q %v, want %q", why, err, want)
	}
	if _, err := bundle.Open(dir, nil); err == nil || !strings.Contains(err.Error(), "part-0003.tar is missing") {
		t.Errorf("opened without a part: %v", err)
	}
}

// A cache answers 503 to every request that needs its unreachable upstream.
func TestBundleOfACacheWhoseUpstreamIsAway(t *testing.T) {
	near, far := newSite(t), newSite(t)
	cached := near.push("a", "1", 1, nil, 1000)
	near.answer(func(w http.ResponseWriter, r *http.Request) bool {
		known := r.URL.Path == "/v2/" || path.Base(r.URL.Path) == "1" || strings.Contains(r.URL.Path, "sha256:")
		if known || r.Header.Get("Cache-Control") == "only-if-cached" {
			return false
		}
		w.Header().Set("Retry-After", "60")
		w.Header().Set("Warning", `110 skerry "Response is Stale: its upstream did not respond"`)
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	})
	dir := t.TempDir()
	if why := createLacking(t, near, dir, request("a:1")); len(why) != 1 || !strings.Contains(why[0], "is stale") {
		t.Errorf("the signatures are unknown, but left out is %q", why)
	}
	load(t, dir, far)
	far.holds("a", "1", cached)
	_, err := near.creator().Create(t.Context(), t.TempDir(), request("a:2"))
	if err == nil || err.Error() != "image a:2: it is not in this registry, and its upstream is unreachable" {
		t.Errorf("an image that is not in the cache: %v", err)
	}
}

// A delta leaves out the blobs that the target has. Loading it into a registry without these blobs changes nothing.
func TestADeltaNeedsItsBase(t *testing.T) {
	near, far, other := newSite(t), newSite(t), newSite(t)
	first := near.push("a", "1", 1, nil, 2*mib, mib)
	dir, _ := create(t, near, request("a:1"))
	load(t, dir, far)

	have, err := far.target().Have(t.Context())
	if err != nil || len(have.Blobs) != len(first.blobs) {
		t.Fatalf("the far side has %v %v, want %v", have.Blobs, err, first.blobs)
	}
	list := filepath.Join(t.TempDir(), "have.json")
	if err := have.Write(list, nil); err != nil {
		t.Fatal(err)
	}
	second := near.push("b/c", "2", 1, nil, 2*mib, mib, 1000) // one layer more
	q, c := request("b/c:2"), near.creator()
	have, base, err := bundle.ReadHave(list, nil)
	if err != nil {
		t.Fatal(err)
	}
	c.Have, q.Base = have, &base
	delta := t.TempDir()
	x, err := c.Create(t.Context(), delta, q)
	if err != nil || x.Bytes() > 10_000 {
		t.Fatalf("the delta has %d bytes, %v", x.Bytes(), err)
	}

	b, err := bundle.Open(delta, nil)
	if err != nil {
		t.Fatal(err)
	}
	var missing *bundle.BaseError
	_, err = bundle.Loader{To: other.target()}.Load(t.Context(), b)
	if !errors.As(err, &missing) || len(missing.Missing) != 3 {
		t.Errorf("loaded without its base: %v", err)
	}
	if _, err = (bundle.Loader{To: other.target()}).Diff(t.Context(), b); !errors.As(err, &missing) {
		t.Errorf("compared without its base: %v", err)
	}
	other.do(http.MethodGet, "/v2/b/c/tags/list", "", http.StatusNotFound)
	d, err := bundle.Loader{To: far.target()}.Diff(t.Context(), b)
	if err != nil || len(d.Names) != 1 || d.Names[0].Name != "b/c:2" {
		t.Errorf("differs by %+v %v", d, err)
	}
	if r := load(t, delta, far); r.Bytes > 2000 {
		t.Errorf("%d bytes were sent", r.Bytes)
	}
	far.holds("b/c", "2", second)
	load(t, dir, far) // load the older bundle again, after the delta
	far.holds("a", "1", first)
	load(t, dir, other)
	load(t, delta, other)
	other.holds("b/c", "2", second)
}

// Files shows the view of a container: upper layers replace and delete the files of lower layers.
func TestFilesOfAnImage(t *testing.T) {
	s := newSite(t)
	s.put("a", "1", ocitest.NewImage("a",
		layer(t, "etc/x", "low", "etc/y", "low", "etc/sub/z", "low", "usr/n", "low"),
		layer(t, "etc/x", "high", "etc/.wh.y", "", "etc/sub/.wh..wh..opq", "", "etc/sub/w", "high")))
	got := map[string]string{}
	err := s.creator().From.Files(t.Context(), "a:1", nil, "/etc", func(name string, r io.Reader) error {
		text, err := io.ReadAll(r)
		got[name] = string(text)
		return err
	})
	if want := map[string]string{"etc/x": "high", "etc/sub/w": "high"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("files are %v %v, want %v", got, err, want)
	}
}

// layer returns a compressed layer. files alternates names and contents.
func layer(t *testing.T, files ...string) []byte {
	return ocitest.Layer(t, ocitest.Texts(files...)...)
}

// Artifactory answers 403 for signatures and tags that do not exist.
func TestWhatIsNotThereMayBeForbidden(t *testing.T) {
	from := newSite(t)
	want := from.push("team/app", "v1", 1, nil, 1000)
	from.push("team/app", "v2", 2, nil, 1000)
	from.answer(func(w http.ResponseWriter, r *http.Request) bool {
		beside := strings.Contains(r.URL.Path, "/sha256-") || strings.Contains(r.URL.Path, "/referrers/") ||
			strings.HasSuffix(r.URL.Path, "/v2")
		if beside {
			w.WriteHeader(http.StatusForbidden)
		}
		return beside
	})
	index, err := from.creator().Create(t.Context(), t.TempDir(), bundle.Request{
		Images: []string{"team/app:v1"}, PartSize: bundle.PartSizeDefault,
	})
	if err != nil || len(index.Repositories) != 1 || index.Repositories[0].Manifests[0].Digest != want.Digest {
		t.Errorf("got %v (%v)", index.Repositories, err)
	}
	index, err = from.creator().Create(t.Context(), t.TempDir(), bundle.Request{
		Images: []string{"team/app:v*"}, PartSize: bundle.PartSizeDefault,
	})
	lacking := new(bundle.LackingError)
	if !errors.As(err, &lacking) || len(lacking.Images) != 1 || len(index.Repositories) != 1 {
		t.Errorf("with a tag that is listed and cannot be had: %v (%v)", index.Repositories, err)
	}
}
