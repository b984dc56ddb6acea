package replicate_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// A rebuilder is a delta of a few bytes, which rebuilds whatever the function writes.
type rebuilder func(ctx context.Context, blob *blobstore.Upload, urgency int) error

func (rebuilder) Key() digest.Digest { return digest.FromString("delta") }

func (rebuilder) Open(context.Context, int64, int) (io.ReadCloser, int64, bool, error) {
	return io.NopCloser(bytes.NewReader(make([]byte, mib/4))), mib / 4, false, nil
}

func (r rebuilder) Rebuild(ctx context.Context, blob, _ *blobstore.Upload, urgency int) error {
	return r(ctx, blob, urgency)
}

func TestReadersGetOnlyVerifiedBytesOfADelta(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, timing(), "").nodes[0]
		for i, c := range []struct {
			name    string
			asked   int32 // for the whole blob
			rebuild func(blob *blobstore.Upload, right []byte) error
		}{
			{"right", 0, func(blob *blobstore.Upload, right []byte) error {
				_, err := blob.Write(right)
				return err
			}},
			{"wrong", 1, func(blob *blobstore.Upload, _ []byte) error {
				_, err := blob.Write(make([]byte, mib))
				return err
			}},
			{"crash", 1, func(blob *blobstore.Upload, _ []byte) error { // which leaves the file, as Close does
				_, err := blob.Write(make([]byte, mib/2))
				return errors.Join(err, blob.Close(), errGone)
			}},
		} {
			f := n.claim(meta.RepoName(c.name), "quay.example/"+c.name, content(uint64(i), mib))
			from := f.upstream()
			from.Delta = func(context.Context, int) (replicate.Delta, error) {
				return rebuilder(func(_ context.Context, blob *blobstore.Upload, _ int) error {
					return c.rebuild(blob, f.sends)
				}), nil
			}
			var got []byte
			r, err := n.Store().OpenFrom(t.Context(), f.Blob, from)
			if err == nil {
				got, err = io.ReadAll(r)
				_ = r.Close()
			}
			if asked := f.asked.Load(); err != nil || !bytes.Equal(got, f.sends) || asked != c.asked {
				t.Errorf("%s: read %d bytes (%v); the whole blob was asked for %d times", c.name, len(got), err, asked)
			}
		}
	})
}

// A cutDelta breaks in its middle, and cannot be opened at the next attempt.
type cutDelta struct {
	rebuilder
	offsets *[]int64
}

func (d cutDelta) Open(_ context.Context, offset int64, _ int) (io.ReadCloser, int64, bool, error) {
	var half io.Reader = bytes.NewReader(make([]byte, mib/8))
	switch *d.offsets = append(*d.offsets, offset); len(*d.offsets) {
	case 1:
		half = io.MultiReader(half, iotest.ErrReader(errGone))
	case 2:
		return nil, 0, false, errGone
	}
	return io.NopCloser(half), mib / 4, false, nil
}

func TestAnOutageDoesNotReplaceADelta(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, timing(), "").nodes[0]
		f := n.claim("app", "quay.example/app", content(1, mib))
		delta := cutDelta{offsets: new([]int64), rebuilder: func(_ context.Context, blob *blobstore.Upload, _ int) error {
			_, err := blob.Write(f.sends)
			return err
		}}
		from := f.upstream()
		from.Delta = func(context.Context, int) (replicate.Delta, error) { return delta, nil }
		from.OfTheLine = func(err error) bool { return errors.Is(err, errGone) }
		if _, err := n.Store().OpenFrom(t.Context(), f.Blob, from); !errors.Is(err, errGone) {
			t.Fatalf("in the outage: %v", err)
		}
		r, err := n.Store().OpenFrom(t.Context(), f.Blob, from)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		if f.asked.Load() > 0 || !slices.Equal(*delta.offsets, []int64{0, mib / 8, mib / 8}) {
			t.Errorf("%d requests for the whole blob; the delta was opened at %v", f.asked.Load(), *delta.offsets)
		}
	})
}

// On a busy machine, a rebuild with the lowest priority makes nearly no progress.
func TestAClientDoesNotWaitForARebuildWithALowPriority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, timing(), "").nodes[0]
		f := n.claim("app", "quay.example/app", content(1, mib))
		starves := make(chan struct{})
		rebuild := rebuilder(func(ctx context.Context, blob *blobstore.Upload, urgency int) error {
			if urgency == 0 {
				_, err := blob.Write(f.sends)
				return err
			}
			_, err := blob.Write(f.sends[:mib/2])
			close(starves)
			<-ctx.Done()
			return errors.Join(err, ctx.Err())
		})
		mirror, client := f.upstream(), f.upstream()
		mirror.Urgency, mirror.Delta = 2, func(context.Context, int) (replicate.Delta, error) { return rebuild, nil }
		n.Fetch(f.Blob, mirror)
		<-starves
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		r, err := n.Store().OpenFrom(ctx, f.Blob, client)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, f.sends) || f.asked.Load() > 0 {
			t.Errorf("read %d bytes (%v); the whole blob was asked for %d times", len(got), err, f.asked.Load())
		}
	})
}
