package replicate_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// A foreign blob is one of another registry, which a repository of node n claims.
type foreign struct {
	meta.Blob
	n    *node
	repo meta.RepoName

	sends []byte // what the other registry has under the digest
	gone  atomic.Bool
	asked atomic.Int32
	mute  bool          // it does not say how much that is
	cut   int64         // bytes after which it hangs up, the first time
	dies  bool          // it is gone then
	from  atomic.Int64  // where the last answer began
	slow  chan struct{} // closed when it may answer; nil: at once
	half  func()        // called when half of the first answer was read

	noRanges bool
	ranged   atomic.Int64 // how many bytes it has sent as ranges
}

var errGone = errors.New("no route to host")

// claim has repo claim b, which lies in the registry at.
func (n *node) claim(repo meta.RepoName, at string, b []byte) *foreign {
	n.c.t.Helper()
	payload := []byte(`{"name":"` + string(repo) + `"}`)
	d := digest.FromBytes(b)
	err := n.meta.Import(n.c.t.Context(), meta.Import{
		Repo: repo, Tag: "v1", Digest: digest.FromBytes(payload), Payload: payload, MediaType: ocispec.MediaTypeImageManifest,
		Blobs: []meta.ImportedBlob{{Digest: d, Size: int64(len(b))}}, Origin: meta.Origin{Name: at},
	})
	if err != nil {
		n.c.t.Fatal(err)
	}
	return &foreign{Digest: d, Size: int64(len(b)), n: n, repo: repo, sends: b}
}

func (f *foreign) upstream() *replicate.Upstream {
	return &replicate.Upstream{
		Name: "quay.example/" + string(f.repo),
		Open: func(ctx context.Context, offset int64, _ int) (io.ReadCloser, int64, error) {
			f.asked.Add(1)
			if f.slow != nil {
				select {
				case <-f.slow:
				case <-ctx.Done():
				}
			}
			if f.gone.Load() {
				return nil, 0, errGone
			}
			f.from.Store(offset)
			var from io.Reader = bytes.NewReader(f.sends[offset:])
			if f.cut > 0 {
				from, f.cut = io.MultiReader(io.LimitReader(from, f.cut), failing{}), 0
				f.gone.Store(f.dies)
			}
			if f.half != nil {
				middle := int64(len(f.sends)) / 2
				from, f.half = io.MultiReader(io.LimitReader(from, middle), calling{f.half}, from), nil
			}
			size := int64(len(f.sends))
			if f.mute {
				size = -1
			}
			return io.NopCloser(from), size, nil
		},
		Range: func(_ context.Context, offset, length int64) (io.ReadCloser, error) {
			f.asked.Add(1)
			if f.noRanges {
				return nil, errors.ErrUnsupported
			}
			f.ranged.Add(length)
			return io.NopCloser(bytes.NewReader(f.sends[offset:][:length])), nil
		},
		Kept: func(ctx context.Context) error { return f.n.meta.FetchedBlob(ctx, f.repo, f.Digest, f.Size) },
		Recorded: func() bool {
			b, err := f.n.meta.Blob(f.repo, f.Digest)
			return err == nil && !b.Remote
		},
	}
}

type failing struct{}

func (failing) Read([]byte) (int, error) { return 0, errGone }

// calling calls a function when it is read.
type calling struct{ f func() }

func (c calling) Read([]byte) (int, error) {
	c.f()
	return 0, io.EOF
}

func (f *foreign) read() ([]byte, error) { return f.readAs(context.Background()) }

func (f *foreign) readAs(ctx context.Context) ([]byte, error) {
	r, err := f.n.Store().OpenFrom(ctx, f.Blob, f.upstream())
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(r)
	return b, errors.Join(err, r.Close())
}

// A waiting context tells when somebody waits for its end, as a reader does who has joined a transfer.
type waiting struct {
	context.Context //nolint:containedctx // it is one itself

	told func()
}

func (w waiting) Done() <-chan struct{} {
	w.told()
	return w.Context.Done()
}

// claimed says whether the repository still depends on the other registry, as far as any node knows.
func (f *foreign) claimed() bool {
	f.n.c.t.Helper()
	for _, n := range f.n.c.nodes {
		b, err := n.meta.Blob(f.repo, f.Digest)
		if err != nil {
			f.n.c.t.Fatal(err)
		}
		if b.Remote {
			return true
		}
	}
	return false
}

func TestABlobOfAnotherRegistryComesOnceAndStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, zones := range map[string][]string{"alone": {""}, "three nodes": {"", "", ""}} {
			for _, size := range []int{0, 1000, 3*mib + 7} {
				c := newCluster(t, timing(), zones...)
				f := c.nodes[0].claim("repo", "quay.example/repo", content(1, size))
				f.slow = make(chan struct{})
				var readers, joined sync.WaitGroup
				for range 5 {
					joined.Add(1)
					ctx := waiting{t.Context(), sync.OnceFunc(joined.Done)}
					readers.Go(func() {
						if got, err := f.readAs(ctx); err != nil || !bytes.Equal(got, f.sends) {
							t.Errorf("%s: read %d bytes of %d (%v)", name, len(got), size, err)
						}
					})
				}
				joined.Wait()
				close(f.slow)
				readers.Wait()
				eventually(t, "it is recorded", func() bool { return !f.claimed() })
				if n := f.asked.Load(); n != 1 {
					t.Errorf("%s: %d bytes were asked for %d times", name, size, n)
				}
				f.gone.Store(true)
				last := c.nodes[len(zones)-1]
				last.catchUp()
				if got, err := last.read(f.Digest); err != nil || !bytes.Equal(got, f.sends) {
					t.Errorf("%s: without the other registry: %d bytes (%v)", name, len(got), err)
				}
				if len(zones) > 1 {
					eventually(t, "it has its copies", func() bool { return len(c.holders(f.Digest)) >= 2 })
				}
			}
		}
	})
}

type retryIf bool

func (r retryIf) Resume(_ context.Context, _ int64, err error) bool {
	return bool(r) && errors.Is(err, errGone)
}

func TestABodyThatBreaksEarlyIsOpenedAgainIfTheUpstreamSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, timing(), "").nodes[0]
		for i, again := range []bool{true, false} {
			f := n.claim(meta.RepoName("repo"+strings.Repeat("x", i)), "quay.example/repo", content(uint64(i), 1000))
			f.cut = 10
			from := f.upstream()
			from.Retry = func() replicate.Retry { return retryIf(again) }
			var got []byte
			r, err := n.Store().OpenFrom(t.Context(), f.Blob, from)
			if err == nil {
				got, err = io.ReadAll(r)
				_ = r.Close()
			}
			if bytes.Equal(got, f.sends) != again || (err == nil) != again {
				t.Errorf("again %v: read %d bytes (%v)", again, len(got), err)
			}
		}
	})
}

// In a crowd, some client has decided to read from the upstream just before the transfer ends.
func TestALateReaderOfAnotherRegistryGetsTheCopyHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newCluster(t, timing(), "").nodes[0].claim("repo", "quay.example/repo", content(1, mib))
		for range 20 { // the first of these readers may still find the transfer
			if got, err := f.read(); err != nil || !bytes.Equal(got, f.sends) {
				t.Fatalf("read %d bytes (%v)", len(got), err)
			}
			eventually(t, "it is recorded", func() bool { return !f.claimed() })
		}
		if n := f.asked.Load(); n != 1 {
			t.Errorf("the other registry was asked %d times", n)
		}
	})
}

// A node that is cut off from the others can fetch, and cannot record what it has fetched.
func TestWhatCannotBeRecordedKeepsNobodyFromReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blobs = 70 // more than may come at once
		c := newCluster(t, timing(), "")
		n := c.nodes[0]
		var all []*foreign
		for i := range blobs {
			repo := meta.RepoName(fmt.Sprint("repo", i))
			all = append(all, n.claim(repo, "quay.example/"+string(repo), content(uint64(i), 1000)))
		}
		fails := func(err error) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.propose[n.id] = err
		}
		fails(meta.ErrUnavailable)
		for range 2 {
			for i, f := range all {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				got, err := f.readAs(ctx)
				if cancel(); err != nil || !bytes.Equal(got, f.sends) {
					t.Fatalf("blob %d: read %d bytes (%v)", i, len(got), err)
				}
				f.gone.Store(true) // what is here is read from here
			}
		}
		fails(nil)
		eventually(t, "all are recorded", func() bool {
			return !slices.ContainsFunc(all, func(f *foreign) bool { return f.claimed() })
		})
	})
}

func TestWrongBytesOfAnotherRegistryAreNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, size := range []int{1000, 3 * mib} {
			c := newCluster(t, timing(), "")
			f := c.nodes[0].claim("repo", "quay.example/repo", content(1, size))
			f.sends = content(2, size)
			if got, err := f.read(); err == nil || size <= 64<<10 && len(got) > 0 {
				t.Errorf("read %d wrong bytes of %d (%v)", len(got), size, err)
			}
			if c.nodes[0].has(f.Digest) || !f.claimed() {
				t.Error("wrong bytes are kept")
			}
			f.sends = content(1, size)
			if _, err := f.read(); err != nil {
				t.Errorf("after the other registry was mended: %v", err)
			}
		}
	})
}

// Whoever makes a manifest says how long its blobs are, and may redirect to what only we can read.
func TestWhatDoesNotSayItsLengthIsSeenWhenItIsRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "")
		f := c.nodes[0].claim("repo", "quay.example/repo", content(1, 3*mib))
		f.mute, f.sends = true, []byte("a service inside")
		if got, err := f.read(); err == nil || len(got) > 0 {
			t.Errorf("read %q (%v)", got, err)
		}
		f.sends = content(1, 3*mib)
		if got, err := f.read(); err != nil || !bytes.Equal(got, f.sends) {
			t.Errorf("read %d bytes (%v)", len(got), err)
		}
	})
}

// Who names a digest in a registry of its own does not get what others have pushed here (I7).
func TestAClaimIsReadFromItsRegistryAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "")
		n, secret := c.nodes[0], content(1, 1000)
		n.push(secret)
		f := n.claim("eve", "eve.example/repo", secret)
		f.gone.Store(true)
		if got, err := f.read(); !errors.Is(err, errGone) || len(got) > 0 {
			t.Errorf("read %d bytes that the other registry does not have (%v)", len(got), err)
		}
		if !f.claimed() {
			t.Error("and may read them from now on")
		}
	})
}

func TestAFetchGoesOnWhereItWasCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "")
		f := c.nodes[0].claim("repo", "quay.example/repo", content(1, 3*mib))
		f.cut = mib
		if got, err := f.read(); err != nil || !bytes.Equal(got, f.sends) || f.asked.Load() != 2 {
			t.Errorf("read %d bytes, asked %d times (%v)", len(got), f.asked.Load(), err)
		}
	})
}

func TestAFetchGoesOnWithWhatAnEarlierOneLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "")
		f := c.nodes[0].claim("repo", "quay.example/repo", content(1, 3*mib))
		f.cut, f.dies = mib, true
		if _, err := f.read(); err == nil {
			t.Fatal("it came whole")
		}
		f.gone.Store(false)
		f.from.Store(0)
		if got, err := f.read(); err != nil || !bytes.Equal(got, f.sends) || f.from.Load() != mib {
			t.Errorf("read %d bytes, from %d on (%v)", len(got), f.from.Load(), err)
		}
	})
}

func TestAFetchOutlivesItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "")
		f := c.nodes[0].claim("repo", "quay.example/repo", content(1, 3*mib))
		f.slow = make(chan struct{})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		if _, err := c.nodes[0].Store().OpenFrom(ctx, f.Blob, f.upstream()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("open: %v", err)
		}
		close(f.slow)
		eventually(t, "it is here", func() bool { return !f.claimed() })
	})
}

// What came from another registry comes from there again when every copy is lost.
func TestALostBlobIsFetchedFromItsRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f *foreign
		cfg := timing()
		cfg.Upstream = func(context.Context, digest.Digest, bool) *replicate.Upstream { return f.upstream() }
		c := newCluster(t, cfg, "")
		f = c.nodes[0].claim("repo", "quay.example/repo", content(1, 3*mib))
		if _, err := f.read(); err != nil {
			t.Fatal(err)
		}
		eventually(t, "it is here", func() bool { return !f.claimed() })
		if _, err := c.nodes[0].bytes.Remove(t.Context(), f.Digest, func() (bool, error) { return false, nil }); err != nil {
			t.Fatal(err)
		}
		if _, err := c.nodes[0].bytes.Stat(t.Context(), f.Digest); !errors.Is(err, blobstore.ErrNotFound) {
			t.Fatal("it is still there")
		}
		if got, err := c.nodes[0].read(f.Digest); err != nil || !bytes.Equal(got, f.sends) {
			t.Errorf("read %d bytes (%v)", len(got), err)
		}
	})
}
