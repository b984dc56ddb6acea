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
	// aheadMax is how many uploads are sent while they arrive. With GCS, each needs memory for a piece. All others
	// are sent after their last byte.
	aheadMax = 32
	// aheadRest is how long the pieces of an upload are kept while no request adds bytes.
	aheadRest = time.Minute
	// aheadTries is how often sending the pieces of an upload may fail before it is given up.
	aheadTries = 3
	// briskMax limits the time for a piece during which the next one may arrive. With a slower object store, the client
	// must wait until a piece is sent, so that less is left at the end.
	briskMax = time.Second
)

// A pieceSender implements [blobstore.Sender]. It sends one piece at a time. The whole upload stays on the local disk,
// so an error here costs only time.
type pieceSender struct {
	store *Store
	ctx   context.Context //nolint:containedctx // context of the request that began the upload, without its end
	path  string          // path of the finished blob; "" if it is unknown
	sizes partSizes

	// Owned by the caller.
	due  int64       // the next piece is sent when so many bytes have arrived
	idle *time.Timer // deletes the pieces if no request adds bytes

	mu        sync.Mutex       // held while a piece is sent; guards the fields below
	multipart *multipartUpload // nil if nothing was sent
	slow      bool             // the last piece took longer than briskMax
	tries     int              // number of failures
}

// send implements [blobstore.Config.Send].
func (s *Store) send(ctx context.Context, d digest.Digest) blobstore.Sender {
	path, _ := blobPath(d) // "" if there is no digest
	return &pieceSender{
		store: s, ctx: context.WithoutCancel(ctx), path: path, due: wholeBytes + 1,
		sizes: growingParts(s.cfg.aheadBytes(), s.pieces.ChunksMax),
	}
}

// Reached implements [blobstore.Sender].
func (s *pieceSender) Reached(from io.ReaderAt, size int64) {
	s.wake()
	if size < s.due {
		return
	}
	s.mu.Lock() // waits until the previous piece is sent
	var sent, parts int64
	if s.multipart != nil {
		sent, parts = s.multipart.bytes, s.multipart.parts
	}
	piece := s.sizes(parts)
	most := s.store.pieces.ChunksMax
	outOfParts := most > 0 && parts == most
	if s.tries == aheadTries || outOfParts {
		s.abortLocked(nil)
		s.due = math.MaxInt64
		s.mu.Unlock()
		return
	}
	if size-sent < piece || !s.beginLocked() {
		s.due = size + piece
		s.mu.Unlock()
		return
	}
	s.due = sent + piece + s.sizes(parts+1)
	if s.slow {
		defer s.mu.Unlock()
		s.pieceLocked(from, piece)
		return
	}
	go func() { // one at a time, and Rest waits for it
		defer s.mu.Unlock()
		s.pieceLocked(from, piece)
	}()
}

// beginLocked begins a multipart upload if there is none. It returns false if pieces cannot be sent now.
func (s *pieceSender) beginLocked() bool {
	if s.multipart != nil {
		return true
	}
	select {
	case s.store.ahead <- struct{}{}:
	default:
		return false
	}
	err := s.store.checkOwnership(s.ctx)
	if err == nil {
		s.multipart, err = s.store.begin(s.ctx, s.store.pieces, s.path, s.sizes)
	}
	if err != nil {
		<-s.store.ahead
		s.tries++
		s.store.log.DebugContext(s.ctx, "cannot send upload while it arrives", "err", err)
	}
	return err == nil
}

func (s *pieceSender) pieceLocked(from io.ReaderAt, size int64) {
	begun := time.Now()
	if err := s.multipart.send(from, s.multipart.bytes+size); err != nil {
		s.abortLocked(err)
		return
	}
	s.slow = time.Since(begun) > briskMax
}

// finish sends the rest of an upload and gives it its name. If it returns false, the caller must send the whole
// upload.
func (s *pieceSender) finish(path string, from io.ReaderAt, size int64) bool {
	s.wake()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.multipart == nil {
		return false
	}
	if s.path != "" && s.path != path {
		s.abortLocked(nil)
		return false
	}
	err := s.multipart.send(from, size)
	if err == nil {
		err = s.multipart.finish(path)
	}
	if err != nil {
		s.abortLocked(err)
		return false
	}
	s.endLocked()
	return true
}

// abortLocked deletes what was sent. why is the error that caused it, or nil.
func (s *pieceSender) abortLocked(why error) {
	if s.multipart == nil {
		return
	}
	_ = s.multipart.abort(why) // remaining pieces are recorded in pending
	s.endLocked()
	if why != nil {
		s.tries++
		s.store.log.DebugContext(s.ctx, "sending the upload again", "err", why)
	}
}

func (s *pieceSender) endLocked() {
	s.multipart = nil
	<-s.store.ahead
}

// Publish implements [blobstore.Sender].
func (s *pieceSender) Publish(
	ctx context.Context, d digest.Digest, from io.ReaderAt, size int64,
) (*blobstore.Pin, error) {
	return s.store.publishRest(ctx, d, from, size, s)
}

// Rest implements [blobstore.Sender].
func (s *pieceSender) Rest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.multipart != nil {
		s.idle = time.AfterFunc(aheadRest, s.abandon)
	}
}

func (s *pieceSender) wake() {
	if s.idle != nil {
		s.idle.Stop()
		s.idle = nil
	}
}

// Drop implements [blobstore.Sender].
func (s *pieceSender) Drop() {
	s.wake()
	s.abandon()
}

func (s *pieceSender) abandon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.abortLocked(nil)
}

// aheadBytes returns the size of the pieces that are sent while an upload arrives.
func (c Config) aheadBytes() int64 {
	if c.ChunkMiB == chunkDefault {
		return aheadBytes
	}
	return c.ChunkBytes()
}
