package bundle_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// A load that is interrupted again and again still completes, and does not resend a blob that has arrived.
func TestAnInterruptedLoadGoesOn(t *testing.T) {
	near := newSite(t)
	one := near.push("a", "1", 1, nil, mib, 300_000, mib, 5, 2*mib)
	two := near.push("b", "1", 2, nil, mib, 100, mib)
	dir, _ := create(t, near, request("a:1", "b:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(5) {
		random, far := rand.New(rand.NewPCG(seed, 0)), newSite(t)
		var sent int
		err := context.Canceled
		for tries := 0; err != nil; tries++ {
			if !errors.Is(err, context.Canceled) || tries > 100 {
				t.Fatalf("seed %d: %v", seed, err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			left := random.Int64N(14 * mib) // present blobs count as done, and the total is 7 MiB
			var first atomic.Int64
			first.Store(-1)
			l := bundle.Loader{To: far.target(), Progress: func(done, _ int64) {
				first.CompareAndSwap(-1, done)
				if done-first.Load() > left {
					cancel()
				}
			}}
			var r bundle.LoadReport
			r, err = l.Load(ctx, b)
			cancel()
			sent += r.Blobs
		}
		far.holds("a", "1", one)
		far.holds("b", "1", two)
		if all := len(one.blobs) + len(two.blobs); sent > all {
			t.Errorf("seed %d: %d blobs were sent, and there are %d", seed, sent, all)
		}
	}
}

// Requests to the local registry have a placeholder as their host, so errors must not name the host.
func TestARegistryThatStopsIsToBeStartedAgain(t *testing.T) {
	near, far := newSite(t), newSite(t)
	near.push("a", "1", 1, nil, 100)
	dir, _ := create(t, near, request("a:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	far.answer(func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) })
	_, err = bundle.Loader{To: far.target()}.Load(t.Context(), b)
	if err == nil || !strings.Contains(err.Error(), "run the same command again") ||
		strings.Contains(err.Error(), far.host) {
		t.Errorf("load: %v", err)
	}
	near.answer(func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) })
	_, err = near.creator().Create(t.Context(), t.TempDir(), request("a:1"))
	if err == nil || strings.Contains(err.Error(), "this.registry") {
		t.Errorf("create: %v", err)
	}
}

func TestACancelledRequestDoesNotNameTheHost(t *testing.T) {
	far := newSite(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := far.target().Tagged(ctx, "a", "1")
	if !errors.Is(err, context.Canceled) || strings.Contains(err.Error(), far.host) {
		t.Errorf("got %v", err)
	}
}

// Load reports the message of a registry whose disk is full. With more space, another load does the rest.
func TestAFullDiskStopsALoad(t *testing.T) {
	near, far := newSite(t), newSite(t)
	i := near.push("a", "1", 1, nil, 3*mib, 2*mib, mib)
	dir, _ := create(t, near, request("a:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	var pushes atomic.Int64
	far.answer(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || pushes.Add(1) < 3 {
			return false
		}
		http.Error(w, `{"errors":[{"code":"DENIED","message":"the disk is full"}]}`, http.StatusInsufficientStorage)
		return true
	})
	r, err := bundle.Loader{To: far.target()}.Load(t.Context(), b)
	if err == nil || !strings.Contains(err.Error(), "507 the disk is full") {
		t.Errorf("loaded: %v", err)
	}
	far.do(http.MethodHead, "/v2/a/manifests/1", "", http.StatusNotFound)
	far.answer(nil)
	// The registry may have stored a blob whose answer the first load never got.
	if again := load(t, dir, far); again.Blobs+again.Present != len(i.blobs) || again.Present < r.Blobs {
		t.Errorf("%d blobs were sent, and then %d with %d there, of %d", r.Blobs, again.Blobs, again.Present, len(i.blobs))
	}
	far.holds("a", "1", i)
}

// A meter counts the bytes that are read from a bundle.
type meter struct {
	*bundle.Bundle
	read atomic.Int64
}

func (m *meter) Open(b bundle.Blob) (io.ReadCloser, error) {
	r, err := m.Bundle.Open(b)
	return metered{r, m}, err
}

type metered struct {
	io.ReadCloser
	m *meter
}

func (r metered) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.m.read.Add(int64(n))
	return n, err
}

func (r metered) Seek(offset int64, whence int) (int64, error) {
	return r.ReadCloser.(io.Seeker).Seek(offset, whence)
}

// The upload of a large blob resumes where it stopped, even if a power cut has damaged the received bytes.
func TestALargeBlobGoesOn(t *testing.T) {
	const size = 96 * mib
	near, far := newSite(t), newSite(t)
	i := near.push("a", "1", 1, nil, size)
	dir, _ := create(t, near, request("a:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	m := &meter{Bundle: b}
	tries := 0
	for err = context.Canceled; errors.Is(err, context.Canceled); tries++ {
		ctx, cancel := context.WithCancel(t.Context())
		began := m.read.Load()
		_, err = bundle.Loader{To: far.target(), Progress: func(int64, int64) {
			if m.read.Load()-began > size/5 {
				cancel()
			}
		}}.Load(ctx, m)
		cancel()
	}
	if err != nil {
		t.Fatal(err)
	}
	far.holds("a", "1", i)
	// The bytes in flight are lost when a connection ends, so some are read twice.
	if read := m.read.Load(); tries < 4 || read > size*3/2 {
		t.Errorf("%d MiB were read in %d tries, of %d", read/mib, tries, size/mib)
	}

	far = newSite(t)
	layer := i.blobs[0]
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
		"http://"+far.host+"/v2/a/blobs/uploads/?digest="+layer.Digest.String(), nil)
	far.must(err)
	r.Header.Set("Upload-Length", strconv.FormatInt(layer.Size, 10))
	answer, err := far.client.Do(r)
	far.must(err)
	far.must(answer.Body.Close())
	far.do(http.MethodPatch, answer.Header.Get("Location"), strings.Repeat("\x00", mib), http.StatusAccepted)
	if got := load(t, dir, far); got.Blobs != 2 {
		t.Errorf("loaded %+v", got)
	}
	far.holds("a", "1", i)
}

// backwards is a source that offers the blobs of a bundle in reverse order, one at a time.
type backwards struct{ *bundle.Bundle }

func (b backwards) Blobs() []bundle.Blob {
	all := slices.Clone(b.Bundle.Blobs())
	slices.Reverse(all)
	return all
}

func (backwards) Streams() int { return 1 }

// Attachments are pushed just before their image, even if the image's blobs take hours.
func TestSignaturesComeWithTheirImage(t *testing.T) {
	near, far := newSite(t), newSite(t)
	i := near.push("a", "1", 1, nil, 3000, 2000)
	signature := near.push("a", "sha256-"+i.Digest.Encoded()+".sig", 2, nil, 100)
	text := ocitest.NewBlob("application/spdx+json", "{ }")
	list := near.put("a", "", ocitest.NewFrom(ocispec.Manifest{Subject: &i.Descriptor}, text, text))
	dir, _ := create(t, near, request("a:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	var came []string
	far.answer(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPost {
			came = append(came, "blob")
		}
		if r.Method == http.MethodPut {
			came = append(came, path.Base(r.URL.Path))
		}
		return false
	})
	if _, err := (bundle.Loader{To: far.target()}).Load(t.Context(), backwards{b}); err != nil {
		t.Fatal(err)
	}
	blobs := len(i.blobs) + len(signature.blobs) + 1
	want := []string{signature.Digest.String(), list.Digest.String(), i.Digest.String()}
	if len(came) != blobs+3 || !slices.Equal(came[blobs:], want) {
		t.Errorf("there came %q, want %d blobs and then %q", came, blobs, want)
	}
	far.holds("a", "1", i)
}

// A registry in a container may not see the files of the bundle. Load must then send the bytes.
func TestWhatTheRegistryCannotReadIsSent(t *testing.T) {
	near, far := newSite(t), newSite(t)
	i := near.push("a", "1", 1, nil, 130*mib, mib)
	dir, _ := create(t, near, request("a:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	var named atomic.Int64
	far.answer(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get(bundle.HeaderFiles) == "" {
			return false
		}
		named.Add(1)
		http.Error(w, "no such file", http.StatusUnprocessableEntity)
		return true
	})
	m, to := &meter{Bundle: b}, far.target()
	to.Local = true
	r, err := bundle.Loader{To: to}.Load(t.Context(), m)
	if err != nil || r.Blobs != 3 || named.Load() != 3 || m.read.Load() != 131*mib+i.blobs[2].Size {
		t.Errorf("loaded %+v %v; %d files were named, and %d bytes sent", r, err, named.Load(), m.read.Load())
	}
	far.holds("a", "1", i)
}

// An apart is a source with one file for each blob, like the directories of other programs.
type apart struct {
	*bundle.Bundle
	dir string
}

func (a apart) Open(b bundle.Blob) (io.ReadCloser, error) {
	from, err := a.Bundle.Open(b)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	f, err := os.CreateTemp(a.dir, "blob")
	if err == nil {
		_, err = io.Copy(f, from)
	}
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	return f, err
}

// The HTTP client closes a file that is a request body, so Load must tolerate that the file is already closed.
func TestBlobsInFilesOfTheirOwnAreSent(t *testing.T) {
	near, far := newSite(t), newSite(t)
	i := near.push("a", "1", 1, nil, 17*mib, 1000)
	dir, _ := create(t, near, request("a:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := bundle.Loader{To: far.target()}.Load(t.Context(), apart{b, t.TempDir()})
	if err != nil || r.Blobs != 3 {
		t.Errorf("loaded %+v %v", r, err)
	}
	far.holds("a", "1", i)
}
