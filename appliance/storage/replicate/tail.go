package replicate

import (
	"context"
	"io"
	"sync"
)

const (
	// tailShare is the part of a blob that counts as its tail, as a divisor. tailMax limits the tail, in bytes.
	tailShare = 16
	tailMax   = 8 << 20
)

// A tailBuffer has the end of a blob, ahead of its transfer from an upstream. Partial pulls begin there, with the table
// of contents. All readers of the transfer share the tail. It is safe for concurrent use.
type tailBuffer struct {
	mu      sync.Mutex
	bytes   []byte        // the end of the blob; it is replaced, never changed
	growing chan struct{} // closed when the running download ends; nil if there is none
	failed  bool          // a download has failed, so readers wait for the transfer
}

// readTail reads at off from the tail of the blob. If these bytes are being downloaded, it returns a channel that is
// closed afterwards. If it returns neither, the caller must wait for the transfer.
func (r *Replicator) readTail(ctx context.Context, tr *transfer, p []byte, off int64) (int, <-chan struct{}) {
	t, size := &tr.tail, tr.copies.Size
	t.mu.Lock()
	defer t.mu.Unlock()
	have, need := int64(len(t.bytes)), size-off
	limit := min(max(size/tailShare, holdBack), tailMax)
	switch {
	case need <= have:
		return copy(p, t.bytes[have-need:]), nil
	case need > limit || t.failed || tr.from.Range == nil:
		return 0, nil
	case t.growing == nil:
		t.growing = make(chan struct{})
		length := min(max(need, 2*have, holdBack), limit, size)
		go r.growTail(ctx, tr, t.bytes, length) // ends with the context of the reader
	}
	return 0, t.growing
}

// growTail downloads the bytes before old, so that the tail has the given length.
func (r *Replicator) growTail(ctx context.Context, tr *transfer, old []byte, length int64) {
	grown := make([]byte, length)
	missing := len(grown) - len(old)
	copy(grown[missing:], old)
	err := r.readRange(ctx, tr, grown[:missing], tr.copies.Size-length)

	t := &tr.tail
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		t.bytes = grown
	}
	t.failed = err != nil
	close(t.growing)
	t.growing = nil
}

// readRange fills p with the bytes at off, within the limits of the link.
func (r *Replicator) readRange(ctx context.Context, tr *transfer, p []byte, off int64) error {
	ranged := &Upstream{Name: tr.from.Name}
	ranged.Open = func(ctx context.Context, offset int64, _ int) (io.ReadCloser, int64, error) {
		body, err := tr.from.Range(ctx, offset, int64(len(p)))
		return body, tr.copies.Size, err
	}
	b, err := r.askSized(ctx, ranged, tr.copies, off)
	if err != nil {
		return err
	}
	defer b.discard()
	_, err = io.ReadFull(b, p)
	return err
}
