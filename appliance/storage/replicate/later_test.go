package replicate_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/meta"
)

// A bounded body gives as many bytes as there is room for, and nothing more for hours.
type bounded struct {
	io.ReadCloser
	room *atomic.Int64
}

func (b bounded) Allow(n, _ int) (allowed int, wait time.Duration) {
	if n = min(n, int(b.room.Load())); n == 0 {
		return 0, time.Hour
	}
	return n, 0
}

func (b bounded) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.room.Add(int64(-n))
	return n, err
}

func TestWhatIsPutOffGoesOnWithWhatHasCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, restarted := range []bool{false, true} {
			c := newCluster(t, timing(), "")
			n := c.nodes[0]
			f := n.claim("repo", "quay.example/repo", content(1, 3*mib))
			var room atomic.Int64
			room.Store(mib)
			var putOff atomic.Bool
			from := f.upstream()
			ask := from.Open
			from.Open = func(ctx context.Context, offset int64, urgency int) (io.ReadCloser, int64, error) {
				if room.Load() == 0 {
					putOff.Store(true)
					return nil, 0, &replicate.LaterError{After: time.Hour}
				}
				body, size, err := ask(ctx, offset, urgency)
				return bounded{body, &room}, size, err
			}
			n.Fetch(f.Blob, from)
			eventually(t, "a part has come, and no more may", putOff.Load)
			if restarted {
				n.stop()
				n.start(timing())
			}
			room.Store(3 * mib)
			n.Fetch(f.Blob, from)
			eventually(t, "the rest has come", func() bool { return !f.claimed() })
			if f.from.Load() != mib || f.asked.Load() != 2 || room.Load() != mib {
				t.Errorf("restarted %v: asked %d times, at last from %d on; %d bytes did not come",
					restarted, f.asked.Load(), f.from.Load(), room.Load())
			}
			if got, err := n.read(f.Digest); err != nil || !bytes.Equal(got, f.sends) {
				t.Errorf("restarted %v: %d bytes (%v)", restarted, len(got), err)
			}
		}
	})
}

// A line between zones may be needed for something else for longer than a broken node is asked.
func TestWhatANodeMayNotSendYetGoesOnLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, n, b, d := three(t, timing(), 3*mib)
		var room atomic.Int64
		room.Store(mib)
		for _, holder := range c.nodes[:2] {
			holder.set(func() {
				holder.serve = func(
					_ context.Context, _ digest.Digest, f io.ReadSeekCloser, size int64,
				) (io.ReadCloser, int64, error) {
					if room.Load() == 0 {
						return nil, 0, errors.Join(&replicate.LaterError{After: time.Hour}, f.Close())
					}
					return bounded{f, &room}, size, nil
				}
			})
		}
		f, err := n.Store().Open(t.Context(), d)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = f.Close() }()
		time.AfterFunc(3*time.Second, func() { room.Add(3 * mib) })
		if got, err := io.ReadAll(f); err != nil || !bytes.Equal(got, b) || room.Load() != mib {
			t.Errorf("read %d bytes (%v), and %d did not come", len(got), err, room.Load())
		}
	})
}

// A line may be closed for hours. What does not cross it is not to wait for that.
func TestWhatIsPutOffForLongKeepsNothingFromItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, propose: make(map[meta.NodeID]error)}
		first, n := c.add("n1", timing()), c.add("n2", timing())
		c.register(first, meta.Node{})
		first.start(timing())
		var ds []digest.Digest
		for i := range 100 { // more than rest at once
			ds = append(ds, c.nodes[0].push(content(uint64(i), 1000+i)))
		}
		last := ds[len(ds)-1]
		var open atomic.Bool
		c.nodes[0].set(func() {
			c.nodes[0].serve = func(
				_ context.Context, d digest.Digest, f io.ReadSeekCloser, size int64,
			) (io.ReadCloser, int64, error) {
				if d != last && !open.Load() {
					return nil, 0, errors.Join(&replicate.LaterError{After: time.Hour}, f.Close())
				}
				return f, size, nil
			}
		})
		c.register(n, meta.Node{})
		n.start(timing())
		eventually(t, "the one that may come is here", func() bool { return n.has(last) })
		open.Store(true)
		n.Rescan()
		eventually(t, "all are", func() bool {
			return !slices.ContainsFunc(ds, func(d digest.Digest) bool { return !n.has(d) })
		})
	})
}
