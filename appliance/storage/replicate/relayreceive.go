package replicate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
)

const (
	// relayScope is the scope of relayed uploads. No repository can have this name.
	relayScope = "/relays"
	// busyPause is the pause between two attempts to take a relayed upload that a request still writes.
	busyPause = 10 * time.Millisecond
)

// OpenRelay returns the size of the relayed upload id; see [Peers.OpenRelay]. If there is no such upload, it creates
// one with a new ID.
func (r *Replicator) OpenRelay(id string, alg digest.Algorithm) (_ string, size int64, err error) {
	if size, _, err = r.cfg.Bytes.StatUpload(relayScope, id); !errors.Is(err, blobstore.ErrNotFound) {
		return id, size, err
	}
	u, err := r.cfg.Bytes.Create(relayScope, alg, -1)
	if err != nil {
		return "", 0, err
	}
	return u.ID(), 0, u.Close()
}

// AcceptRelay appends body to a relayed upload, which must have offset bytes; see [Peers.Relay]. The body may implement
// [Paced]. If the disk gets too full, the upload is deleted (I9).
func (r *Replicator) AcceptRelay(ctx context.Context, id string, offset int64, body io.Reader) error {
	u, err := r.holdRelayed(ctx, id, func(int64) {})
	if err != nil {
		return err
	}
	defer func() { _ = u.Close() }() // the upload is kept
	if u.Size() != offset {
		return fmt.Errorf("relayed upload has %d bytes, not %d", u.Size(), offset)
	}
	if paced, is := body.(Paced); is {
		body = pacedReader{body, func(n int) (int, error) {
			return turn(ctx, paced, n, func() int { return pushUrgency }, peerTurnMax)
		}}
	}
	for !r.cfg.Condition(r.cfg.Self()).Full {
		n, err := u.ReadFrom(io.LimitReader(body, relayLead))
		if errors.Is(err, blobstore.ErrFull) {
			break
		}
		if err != nil || n < relayLead {
			return err
		}
	}
	return errors.Join(blobstore.ErrFull, u.Cancel())
}

// A pacedReader reads only as many bytes as turn allows.
type pacedReader struct {
	from io.Reader
	turn func(n int) (int, error)
}

// Read implements [io.Reader].
func (r pacedReader) Read(p []byte) (int, error) {
	n, err := r.turn(len(p))
	if err != nil {
		return 0, err
	}
	return r.from.Read(p[:n])
}

// EndRelay makes a relayed upload the start of this node's copy of d, and requests the rest; see [Peers.EndRelay]. It
// deletes the upload if d is "", or if this node already has d or is fetching it.
func (r *Replicator) EndRelay(ctx context.Context, id string, d digest.Digest) error {
	if d != "" && r.needsHeadStart(d) {
		r.headStarts.put(d, id)
		return r.Hint([]digest.Digest{d})
	}
	u, err := r.holdRelayed(ctx, id, func(int64) {})
	if err != nil {
		return err
	}
	return u.Cancel()
}

// needsHeadStart reports whether this node has no bytes of d yet.
func (r *Replicator) needsHeadStart(d digest.Digest) bool {
	held, _ := r.cfg.Meta.HeldBy(r.cfg.Self(), d) // after an error, the transfer finds out
	_, relayed := r.headStarts.get(d, hintPatience)
	return !held && !relayed && r.transfers.progress([]digest.Digest{d}, r.cfg.Stall)[d] == 0
}

// takeHeadStart returns the relayed upload with the first bytes of a transfer, or nil.
func (r *Replicator) takeHeadStart(ctx context.Context, tr *transfer) *blobstore.Upload {
	if tr.from != nil {
		return nil
	}
	id, found := r.headStarts.last(tr.copies.Digest)
	if !found {
		return nil
	}
	defer r.headStarts.remove(tr.copies.Digest) // not before the transfer reports these bytes, see Progress

	u, err := r.holdRelayed(ctx, id, tr.advance)
	if err != nil {
		r.log.DebugContext(ctx, "relayed upload not used", "digest", tr.copies.Digest, "err", err)
		return nil
	}
	if rest := tr.copies.Size - u.Size(); rest < 0 || u.Expect(rest) != nil {
		_ = u.Cancel() // the transfer starts again, and reports a problem of the disk
		return nil
	}
	tr.relayed = true
	return u
}

// holdRelayed takes hold of a relayed upload. An earlier request may still write the bytes that were in the network's
// buffers. holdRelayed waits while that request advances, and calls grown with each new size.
func (r *Replicator) holdRelayed(ctx context.Context, id string, grown func(size int64)) (*blobstore.Upload, error) {
	var last int64
	for movedAt := time.Now(); ; {
		if size, _, err := r.cfg.Bytes.StatUpload(relayScope, id); err == nil && size > last {
			last, movedAt = size, time.Now()
			grown(size)
		}
		u, err := r.cfg.Bytes.Resume(relayScope, id)
		if !errors.Is(err, blobstore.ErrBusy) || time.Since(movedAt) > r.cfg.Stall || !pause(ctx, busyPause) {
			return u, err
		}
	}
}
