package replicate

import (
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// A remoteReader reads a blob from other nodes without keeping it. It is used on a witness, on a full disk, and far
// ahead of a transfer between nodes. It is not safe for concurrent use.
type remoteReader struct {
	copies  meta.BlobCopies
	foreign bool // whether it reads from an upstream
	open    func(off int64) (*blobBody, error)
	failed  func(meta.Node)                   // called if a node fails in the middle of the blob
	wrong   func(from []meta.Node, err error) // called if the bytes do not match the digest
	// resume is [Retry.Resume] for an upstream, and nil for nodes.
	resume func(gained int64, err error) bool

	body   *blobBody
	off    int64 // of the reader
	at     int64 // of body
	hash   hash.Hash
	hashed int64       // how many bytes were read in order from the beginning
	from   []meta.Node // the nodes that sent them
	fails  int         // failures since the last byte
	gained int64       // bytes since the last failure
	closed bool
}

// openStream opens c at off. It returns when a node or the upstream from has answered.
func (r *Replicator) openStream(
	ctx context.Context, c meta.BlobCopies, from *Upstream, off int64,
) (io.ReadSeekCloser, error) {
	return r.newStream(ctx, c, from, off).begin()
}

// openRest opens the rest of a blob for a reader at off, if this disk could not store the blob completely. The digest
// still covers the whole blob: if it does not match, reading ends early.
func (r *Replicator) openRest(ctx context.Context, tr *transfer, off int64) (io.ReadSeekCloser, error) {
	s := r.newStream(ctx, tr.copies, tr.from, off)
	if n, err := io.Copy(s.hash, tr.first(off)); err == nil && n == off {
		s.hashed = off
	} // otherwise only the client can verify the blob
	if tr.from == nil {
		s.wrong = func(_ []meta.Node, err error) { r.blame(ctx, nil, tr.copies.Digest, err) } // several nodes sent parts
	}
	return s.begin()
}

// newStream returns a stream that is not connected yet.
func (r *Replicator) newStream(ctx context.Context, c meta.BlobCopies, from *Upstream, off int64) *remoteReader {
	s := &remoteReader{copies: c, foreign: from != nil, off: off, hash: c.Digest.Algorithm().Hash()}
	s.open = func(off int64) (*blobBody, error) {
		nodes, err := r.holders(c, nil)
		if err != nil {
			return nil, err
		}
		if len(nodes) == 0 {
			return nil, ErrNoSource
		}
		b, _, err := r.ask(ctx, nodes, c, off, func() int { return 0 })
		if err != nil && ctx.Err() == nil {
			if more, _ := r.holders(c, nil); len(more) > len(nodes) { // there are more candidates after these have failed
				b, _, err = r.ask(ctx, more, c, off, func() int { return 0 })
			}
		}
		if err != nil {
			err = errors.Join(ErrNoSource, err)
		}
		return b, err
	}
	s.failed = func(n meta.Node) {
		if ctx.Err() == nil {
			r.health.fails.note(n.ID)
		}
	}
	s.wrong = func(from []meta.Node, err error) { r.blame(ctx, from, c.Digest, err) }
	if from != nil {
		s.open = func(off int64) (*blobBody, error) { return r.askSized(ctx, from, c, off) }
		retry := from.retry()
		s.resume = func(gained int64, err error) bool { return retry.Resume(ctx, gained, err) }
		s.wrong = func(_ []meta.Node, err error) {
			r.log.ErrorContext(ctx, "another registry sent wrong bytes", "from", from.Name, "digest", c.Digest, "err", err)
		}
	}
	r.metrics.streamed.Inc()
	return s
}

// begin connects the stream, and returns it when a node has answered.
func (r *remoteReader) begin() (io.ReadSeekCloser, error) {
	if r.copies.Size == 0 {
		return r, nil
	}
	if err := r.connect(); err != nil {
		return nil, fmt.Errorf("open blob %s: %w", r.copies.Digest, err)
	}
	return r, nil
}

// skipMax is how many bytes are read and discarded instead of sending another request. A client may read hundreds of
// ranges that are close to each other.
const skipMax = 256 << 10

// connect makes sure that the next byte of body is the one at off.
func (r *remoteReader) connect() (err error) {
	if gap := r.off - r.at; r.body != nil && gap > 0 && gap <= skipMax {
		n, _ := io.CopyN(io.Discard, r.body, gap) // after an error, another node is asked below
		r.at += n
	}
	if r.body != nil && r.at == r.off {
		return nil
	}
	r.disconnect()
	if r.body, err = r.open(r.off); err != nil {
		r.body = nil
		return err
	}
	r.at = r.off
	return nil
}

// disconnect closes the connection, if there is one.
func (r *remoteReader) disconnect() {
	if r.body != nil {
		_ = r.body.Close() // everything of interest was read
		r.body = nil
	}
}

// Read implements [io.Reader]. If a holder fails, it continues with another one. If the blob was read in order from the
// beginning, it is compared with its digest before the last piece is returned.
func (r *remoteReader) Read(p []byte) (int, error) {
	for {
		switch {
		case r.closed:
			return 0, os.ErrClosed
		case r.off >= r.copies.Size:
			return 0, io.EOF
		case len(p) == 0:
			return 0, nil
		}
		if err := r.connect(); err != nil {
			if r.foreign && r.resume(0, err) {
				continue
			}
			return 0, err
		}
		n, err := r.body.Read(p[:min(int64(len(p)), r.copies.Size-r.off)])
		if n > 0 {
			r.fails = 0
			r.gained += int64(n)
			if err := r.advance(p[:n]); err != nil {
				return 0, err
			}
			return n, nil
		}
		if err := r.afterFailure(err); err != nil {
			return 0, fmt.Errorf("read blob %s: %w", r.copies.Digest, err)
		}
	}
}

// afterFailure closes the connection after a read has failed with err. It returns nil if reading may continue.
func (r *remoteReader) afterFailure(err error) error {
	if err == nil {
		return nil
	}
	node, gained := r.body.node, r.gained
	r.disconnect()
	r.gained = 0
	if r.foreign {
		if r.resume(gained, err) {
			return nil
		}
		return err
	}
	r.failed(node)
	if r.fails++; r.fails > roundsMax {
		return errors.Join(ErrNoSource, err)
	}
	return nil
}

// advance counts the bytes that were read. If it returns an error, the caller must not use them.
func (r *remoteReader) advance(p []byte) error {
	if r.off == r.hashed {
		_, _ = r.hash.Write(p) // never fails
		r.hashed += int64(len(p))
		r.from = withNode(r.from, r.body.node)
	}
	r.off += int64(len(p))
	r.at = r.off
	if r.off < r.copies.Size || r.hashed < r.copies.Size {
		return nil
	}
	got := digest.NewDigest(r.copies.Digest.Algorithm(), r.hash)
	if got == r.copies.Digest {
		return nil
	}
	err := fmt.Errorf("%w: the bytes are %s", errWrong, got)
	r.wrong(r.from, err)
	return err
}

// Seek implements [io.Seeker].
func (r *remoteReader) Seek(offset int64, whence int) (int64, error) {
	off, err := seek(r.off, r.copies.Size, offset, whence)
	if err == nil {
		r.off = off
	}
	return off, err
}

// Close implements [io.Closer].
func (r *remoteReader) Close() error {
	if r.closed {
		return os.ErrClosed
	}
	r.closed = true
	r.disconnect()
	return nil
}
