package replicate

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// aheadMax is how far ahead of the received bytes a reader may wait. A reader that wants bytes further ahead, such as
// the end of a large layer, asks a node for these alone. An upstream is asked only for the [tailBuffer].
const aheadMax = 8 << 20

// aheadPauses times Config.Hedge is how long a reader waits for the bytes between the transfer and its range. This
// applies however few bytes these are, because a slow link may need minutes for them.
const aheadPauses = 4

// errFar is returned if a reader is too far ahead of a transfer.
var errFar = errors.New("too far ahead of the transfer")

// A transferReader reads a blob while it arrives. It is not safe for concurrent use.
type transferReader struct {
	tr    *transfer
	off   int64
	ahead time.Duration   // how long it waits for the bytes before off
	since time.Time       // when it began to wait for them; zero if it does not
	done  <-chan struct{} // closed when the reader's context ends
	cause func() error    // returns why the context ended

	// tail is [Replicator.readTail]. It is nil if the blob comes from other nodes.
	tail func(p []byte, off int64) (int, <-chan struct{})

	// instead opens the blob in another way if the transfer ends with an error.
	instead func(err error, off int64) (io.ReadSeekCloser, error)
	other   io.ReadSeekCloser // what instead returned; nil while the transfer is read
	dirty   bool              // whether the reader got any bytes
	closed  bool
}

// Read implements [io.Reader]. It waits if nothing has arrived yet.
func (r *transferReader) Read(p []byte) (int, error) {
	for {
		if r.closed {
			return 0, os.ErrClosed
		}
		if r.other != nil {
			return r.other.Read(p)
		}
		n, err := r.step(p)
		if n > 0 {
			r.off += int64(n)
			r.dirty = true
		}
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
	}
}

// await returns when there is something to read, or an error if there never will be.
func (r *transferReader) await() error {
	for r.other == nil {
		n, err := r.step(nil)
		if err == io.EOF { //nolint:errorlint // the blob is empty; io.Reader returns this very value
			return nil
		}
		if err != nil || n == 0 && r.tr.begun() {
			return err
		}
	}
	return nil
}

// step reads once, waits once, or switches to another way of reading.
func (r *transferReader) step(p []byte) (int, error) {
	n, wait, err := r.tr.readAt(p, r.off)
	if err == io.EOF { //nolint:errorlint // io.Reader: the end is this very value
		return n, err
	}
	if err == nil && wait == nil {
		return n, nil
	}
	if err == nil && r.far() {
		if r.tail != nil {
			return r.stepAhead(p, wait)
		}
		err = errFar
	}
	if err != nil {
		if r.dirty && !errors.Is(err, errHere) && !errors.Is(err, errFar) && !isLocalDiskError(err) {
			return 0, fmt.Errorf("follow transfer: %w", err)
		}
		r.other, err = r.instead(err, r.off)
		return 0, err
	}
	var late <-chan time.Time
	if !r.since.IsZero() {
		timer := time.NewTimer(r.ahead - time.Since(r.since))
		defer timer.Stop()
		late = timer.C
	}
	select {
	case <-wait:
		return 0, nil
	case <-late: // the next call finds that the transfer is too far behind
		return 0, nil
	case <-r.done:
		return 0, r.cause()
	}
}

// stepAhead is step for a reader that is far ahead of a transfer from an upstream. It gets no download of its own,
// because the traffic would grow with the number of readers.
func (r *transferReader) stepAhead(p []byte, arrived <-chan struct{}) (int, error) {
	n, grown := r.tail(p, r.off)
	if n > 0 || len(p) == 0 {
		return n, nil
	}
	select {
	case <-arrived:
	case <-grown:
	case <-r.done:
		return 0, r.cause()
	}
	return 0, nil
}

// far reports whether the reader should no longer wait for the transfer.
func (r *transferReader) far() bool {
	arrived := r.tr.arrived()
	if r.off <= arrived {
		r.since = time.Time{}
		return false
	}
	if r.since.IsZero() {
		r.since = time.Now()
	}
	return r.off > arrived+aheadMax || time.Since(r.since) >= r.ahead
}

// Seek implements [io.Seeker].
func (r *transferReader) Seek(offset int64, whence int) (int64, error) {
	if r.other != nil {
		return r.other.Seek(offset, whence)
	}
	off, err := seek(r.off, r.tr.copies.Size, offset, whence)
	if err == nil {
		r.off, r.since = off, time.Time{}
	}
	return off, err
}

// seek computes the offset for [io.Seeker].
func seek(off, size, offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += off
	case io.SeekEnd:
		offset += size
	}
	if offset < 0 {
		return off, errors.New("seek before the beginning")
	}
	return offset, nil
}

// Close implements [io.Closer]. The transfer goes on if it has other users.
func (r *transferReader) Close() error {
	if r.closed {
		return os.ErrClosed
	}
	r.closed = true
	r.tr.leave()
	if r.other != nil {
		return r.other.Close()
	}
	return nil
}
