package object

import (
	"context"
	"io"
	"math"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
)

const (
	// aheadBytes is the default size of the pieces that are sent while an upload arrives. About as much is left to send
	// after the last byte, so it is the smallest size that S3 accepts.
	aheadBytes = 5 << 20
	// aheadMax is how many uploads are sent while they arrive. Each needs memory for a piece. All others are sent after
	// their last byte.
	aheadMax = 32
	// aheadRest is how long the pieces of an upload are kept while no request adds bytes.
	aheadRest = time.Minute
	// aheadTries is how often sending the pieces of an upload may fail before it is given up.
	aheadTries = 3
	// briskMax limits the time for a piece during which the next one may arrive. With a slower object store, the client
	// must wait until a piece is sent, so that less is left at the end.
	briskMax = time.Second
)

// A sender implements [blobstore.Sender]. It sends one piece at a time. The whole upload stays on the local disk, so
// an error here costs only time.
type sender struct {
	store *Store
	ctx   context.Context //nolint:containedctx // context of the request that began the upload, without its end
	path  string          // path of the finished blob; "" if it is unknown

	// Owned by the caller.
	due  int64       // the next piece is sent when so many bytes have arrived
	idle *time.Timer // deletes the pieces if no request adds bytes

	mu     sync.Mutex // held while a piece is sent; guards the fields below
	parcel *parcel    // nil if nothing was sent
	sent   int64      // bytes sent in parcel
	slow   bool       // the last piece took longer than briskMax
	tries  int        // number of failures
}

// send implements [blobstore.Config.Send].
func (s *Store) send(ctx context.Context, d digest.Digest) blobstore.Sender {
	path, _ := blobPath(d) // "" if there is no digest
	return &sender{store: s, ctx: context.WithoutCancel(ctx), path: path, due: wholeBytes + 1}
}

// Reached implements [blobstore.Sender].
func (a *sender) Reached(from io.ReaderAt, size int64) {
	a.wake()
	if size < a.due {
		return
	}
	a.mu.Lock() // waits until the previous piece is sent
	piece := a.store.cfg.aheadBytes()
	most := a.store.pieces.ChunksMax
	if a.tries == aheadTries || most > 0 && a.sent+piece > (most-1)*piece {
		a.giveUpLocked(nil)
		a.due = math.MaxInt64
		a.mu.Unlock()
		return
	}
	if size-a.sent < piece || !a.beginLocked() {
		a.due = size + piece
		a.mu.Unlock()
		return
	}
	a.due = a.sent + 2*piece
	if a.slow {
		defer a.mu.Unlock()
		a.pieceLocked(from, piece)
		return
	}
	go func() { // one at a time, and Rest waits for it
		defer a.mu.Unlock()
		a.pieceLocked(from, piece)
	}()
}

// beginLocked begins a parcel if there is none. It returns false if pieces cannot be sent now.
func (a *sender) beginLocked() bool {
	if a.parcel != nil {
		return true
	}
	select {
	case a.store.ahead <- struct{}{}:
	default:
		return false
	}
	err := a.store.checkOwnership(a.ctx)
	if err == nil {
		a.parcel, err = a.store.begin(a.ctx, a.store.pieces, a.path)
	}
	if err != nil {
		<-a.store.ahead
		a.tries++
		a.store.log.DebugContext(a.ctx, "cannot send upload while it arrives", "err", err)
	}
	return err == nil
}

func (a *sender) pieceLocked(from io.ReaderAt, size int64) {
	begun := time.Now()
	if err := a.parcel.send(io.NewSectionReader(from, a.sent, size)); err != nil {
		a.giveUpLocked(err)
		return
	}
	a.sent += size
	a.slow = time.Since(begun) > briskMax
}

// finish sends the rest of an upload and gives it its name. If it returns false, the caller must send the whole
// upload.
func (a *sender) finish(path string, from io.ReaderAt, size int64) bool {
	a.wake()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.parcel == nil {
		return false
	}
	if a.path != "" && a.path != path {
		a.giveUpLocked(nil)
		return false
	}
	err := a.parcel.send(io.NewSectionReader(from, a.sent, size-a.sent))
	if err == nil {
		err = a.parcel.finish(path)
	}
	if err != nil {
		a.giveUpLocked(err)
		return false
	}
	a.endLocked()
	return true
}

// giveUpLocked deletes what was sent. why is the error that caused it, or nil.
func (a *sender) giveUpLocked(why error) {
	if a.parcel == nil {
		return
	}
	_ = a.parcel.giveUp(why) // remaining pieces are recorded in pending
	a.endLocked()
	if why != nil {
		a.tries++
		a.store.log.DebugContext(a.ctx, "sending the upload again", "err", why)
	}
}

func (a *sender) endLocked() {
	a.parcel, a.sent = nil, 0
	<-a.store.ahead
}

// Publish implements [blobstore.Sender].
func (a *sender) Publish(ctx context.Context, d digest.Digest, from io.ReaderAt, size int64) (*blobstore.Pin, error) {
	return a.store.publishRest(ctx, d, from, size, a)
}

// Rest implements [blobstore.Sender].
func (a *sender) Rest() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.parcel != nil {
		a.idle = time.AfterFunc(aheadRest, a.abandon)
	}
}

func (a *sender) wake() {
	if a.idle != nil {
		a.idle.Stop()
		a.idle = nil
	}
}

// Drop implements [blobstore.Sender].
func (a *sender) Drop() {
	a.wake()
	a.abandon()
}

func (a *sender) abandon() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.giveUpLocked(nil)
}

// aheadBytes returns the size of the pieces that are sent while an upload arrives.
func (c Config) aheadBytes() int64 {
	if c.ChunkMiB == chunkDefault {
		return aheadBytes
	}
	return c.ChunkBytes()
}
