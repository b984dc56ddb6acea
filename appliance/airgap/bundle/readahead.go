package bundle

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"skerry.dev/skerry/appliance/remote"
)

const (
	// A blob that is larger than pieceMax comes in ranges.
	pieceMin, pieceMax = 256 << 10, 4 << 20
	// aheadBytes limits the pieces that are on their way or wait in memory.
	aheadBytes = 48 << 20
	// chunkBytes is the unit of that memory.
	chunkBytes = 64 << 10
	// failingMax is how many pieces may wait after a failure of their own, while later ones go on.
	failingMax = 3 * remote.RequestsMax
)

// A readAhead downloads blobs for a reader that takes them one after the other:
//
//	plan ─▶ cuts the blobs into pieces, as far as the memory allows
//	          ├─▶ fetch, for several pieces at once ─▶ chunks of each piece ─┐
//	          └─▶ queue of the pieces, in order ─────────────────────────────┴─▶ take
//
// A piece gets all its memory before its request. So a request never waits for the reader while it holds a slot that an
// earlier piece may need.
type readAhead struct {
	from     Registries
	queue    chan *piece
	memory   *semaphore.Weighted // in chunks
	chunks   sync.Pool           // of *[chunkBytes]byte
	noRanges sync.Map            // the hosts that have ignored a range
	skipped  sync.Map            // the blobs whose other pieces the reader does not want
	stop     func()              // ends all requests, and waits for them

	planned map[digest.Digest]bool // the blobs that were not taken yet; only the reader uses it
}

// A piece is a small blob, or a range of a large one. It implements [blobSink].
type piece struct {
	blobRange
	ahead  *readAhead
	cancel context.CancelFunc
	full   chan []byte // has room for all chunks; closed after err is set
	err    error
	chunk  []byte // is being filled; may be nil

	begun     chan struct{} // closed after the first byte or the failure
	markBegun func()
}

// readAhead begins to download blobs. Each range must reach to the end of its blob. The caller must call stop.
func (r Registries) readAhead(ctx context.Context, blobs []blobRange) *readAhead {
	const chunks = aheadBytes / chunkBytes
	a := &readAhead{
		from: r, queue: make(chan *piece, chunks), memory: semaphore.NewWeighted(chunks),
		planned: map[digest.Digest]bool{},
	}
	a.chunks.New = func() any { return new([chunkBytes]byte) }
	for _, b := range blobs {
		a.planned[b.Digest] = true
	}
	ctx, cancel := context.WithCancel(ctx)
	var planning sync.WaitGroup
	planning.Go(func() { a.plan(ctx, blobs) })
	a.stop = func() {
		cancel()
		planning.Wait()
	}
	return a
}

// cutIntoPieces returns the pieces of blobs, in order.
func cutIntoPieces(blobs []blobRange) iter.Seq[blobRange] {
	return func(yield func(blobRange) bool) {
		var left, ranges int64
		for _, b := range blobs {
			left += b.Length
		}
		for _, rest := range blobs {
			for large := rest.Length > pieceMax; rest.Length > 0; {
				p := rest
				if large {
					ranges++
					p.Length = min(rangeSize(ranges, left), rest.Length)
					p.ranged = true
				}
				if !yield(p) {
					return
				}
				rest.advance(p.Length)
				left -= p.Length
			}
		}
	}
}

// rangeSize returns the size of the nth range, if left bytes are still to come. The first ranges grow by an eighth
// each, because equal ones would end together and leave the line idle for a round trip. The last ranges shrink, so that
// all connections are busy until the end.
func rangeSize(nth, left int64) int64 {
	size := min(left/(2*remote.RequestsMax), pieceMax)
	if nth < remote.RequestsMax {
		size = size * nth / remote.RequestsMax
	}
	return max(size, pieceMin)
}

// plan starts and queues the pieces. It returns when all have ended.
func (a *readAhead) plan(ctx context.Context, blobs []blobRange) {
	var requests errgroup.Group
	requests.SetLimit(remote.RequestsMax + failingMax)
	active := make(requestSlots, remote.RequestsMax)
	defer func() { _ = requests.Wait() }() // each piece has its own error
	defer close(a.queue)
	probed := map[string]bool{}
	for part := range cutIntoPieces(blobs) {
		if _, skipped := a.skipped.Load(part.Digest); skipped {
			continue
		}
		p := a.newPiece(part)
		if a.memory.Acquire(ctx, p.reserved()) != nil {
			return
		}
		ctx, cancel := context.WithCancel(ctx)
		p.cancel = cancel
		a.queue <- p
		active.take()
		requests.Go(func() error {
			p.fetch(ctx, sync.OnceFunc(active.free))
			return nil
		})
		// A registry that ignores ranges would send the whole blob for each piece, so the first range goes alone.
		if part.ranged && !probed[part.host()] {
			probed[part.host()] = true
			<-p.begun
		}
	}
}

func (a *readAhead) newPiece(part blobRange) *piece {
	p := &piece{blobRange: part, ahead: a, begun: make(chan struct{})}
	p.full = make(chan []byte, p.reserved())
	p.markBegun = sync.OnceFunc(func() { close(p.begun) })
	return p
}

// reserved returns how many chunks the piece needs.
func (p *piece) reserved() int64 { return (p.Length + chunkBytes - 1) / chunkBytes }

// fetch downloads the piece. It calls makeWay at its end, or as soon as the blob seems bad.
func (p *piece) fetch(ctx context.Context, makeWay func()) {
	defer makeWay()
	defer p.markBegun()
	defer close(p.full)
	if _, unsupported := p.ahead.noRanges.Load(p.host()); unsupported && p.ranged {
		p.err = remote.ErrNoRange
		return
	}

	from := p.ahead.from
	from.Waits = func(why error, pause time.Duration) {
		if !remote.OfTheLine(why) {
			makeWay()
		}
		if p.ahead.from.Waits != nil {
			p.ahead.from.Waits(why, pause)
		}
	}
	p.err = from.streamRange(ctx, p.blobRange, p)
	if errors.Is(p.err, remote.ErrNoRange) {
		p.ahead.noRanges.Store(p.host(), true)
	}
	if len(p.chunk) > 0 {
		p.full <- p.chunk
	}
}

func (p *piece) buffer() []byte {
	if p.chunk == nil {
		chunk, _ := p.ahead.chunks.Get().(*[chunkBytes]byte)
		p.chunk = chunk[:0]
	}
	return p.chunk[len(p.chunk):chunkBytes]
}

func (p *piece) filled(n int) error {
	p.markBegun()
	p.chunk = p.chunk[:len(p.chunk)+n]
	if len(p.chunk) == chunkBytes {
		p.full <- p.chunk
		p.chunk = nil
	}
	return nil
}

// take is [Registries.stream] for the rest of a blob. The caller must take the planned blobs in their order, each with
// its planned range. Other blobs come with one request, and so does a blob that is taken again.
func (a *readAhead) take(ctx context.Context, rest blobRange, into func([]byte) error) error {
	if a.planned[rest.Digest] {
		delete(a.planned, rest.Digest)
		if err := a.takePieces(&rest, into); err != nil {
			return err
		}
	}
	return a.from.stream(ctx, rest.from, rest.Digest, rest.Size, rest.Offset, into)
}

// takePieces passes the pieces of a blob to into, and advances rest. It stops without an error if a request without a
// range may still succeed.
func (a *readAhead) takePieces(rest *blobRange, into func([]byte) error) error {
	for p := range a.queue {
		if p.Digest != rest.Digest { // of a skipped blob
			p.release()
			continue
		}
		err := p.passTo(func(chunk []byte) error {
			rest.advance(int64(len(chunk)))
			return into(chunk)
		})
		if err != nil {
			a.skipped.Store(p.Digest, true)
		}
		p.release()
		switch {
		case p.ranged && mayBeOfRange(err):
			return nil
		case err != nil || rest.Length == 0:
			return err
		}
	}
	return nil // the context has ended
}

// mayBeOfRange reports whether a request may have failed only because it had a range.
func mayBeOfRange(err error) bool {
	return errors.Is(err, remote.ErrNoRange) || remote.OfOneObject(err)
}

// passTo passes the chunks to into while they arrive.
func (p *piece) passTo(into func([]byte) error) error {
	for chunk := range p.full {
		if err := into(chunk); err != nil {
			return err
		}
		p.ahead.chunks.Put((*[chunkBytes]byte)(chunk[:chunkBytes]))
	}
	return p.err
}

// release ends the request of the piece, and gives its memory to later pieces.
func (p *piece) release() {
	p.cancel()
	p.ahead.memory.Release(p.reserved())
}
