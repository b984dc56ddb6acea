package replicate

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// A Delta is a shorter way to a blob of an [Upstream]. It belongs to one transfer.
type Delta interface {
	// Key identifies the bytes that have arrived, so that a later transfer can continue them.
	Key() digest.Digest
	// Open is like Upstream.Open. A delta has at most half the size of the blob. If whole is true, the upstream sends the
	// blob instead.
	Open(ctx context.Context, offset int64, urgency int) (body io.ReadCloser, size int64, whole bool, err error)
	// Rebuild writes the blob from the complete delta. It fails unless the blob matches its digest. It may be
	// called again after its context has ended. It may return [ErrUrgent] once, to be called again.
	Rebuild(ctx context.Context, blob, delta *blobstore.Upload, urgency int) error
}

var (
	// errWhole ends the download of a delta, because the upstream sends the blob instead.
	errWhole = errors.New("the upstream has no delta")
	// ErrUrgent ends a rebuild, so that it can begin again with a higher priority.
	ErrUrgent = errors.New("the blob has become urgent")
)

// begin returns the upload of a transfer. If the blob was rebuilt from a delta, the upload is complete. If the upstream
// has answered with the blob instead, first is that answer, and the caller must close it.
func (r *Replicator) begin(ctx context.Context, tr *transfer) (u *blobstore.Upload, first *blobBody, err error) {
	if u = r.takeHeadStart(ctx, tr); u != nil {
		return u, nil, nil
	}
	u, err = r.stage(tr)
	if err != nil || tr.from == nil || tr.from.Delta == nil || u.Size() > 0 {
		return u, nil, err
	}
	var d Delta
	err = r.whenOpen(ctx, tr, func() (err error) {
		d, err = tr.from.Delta(ctx, tr.urgency())
		return err
	})
	if err == nil && d == nil {
		return u, nil, nil
	}
	_ = u.Cancel() // frees the space for the rebuilt blob
	if err == nil {
		if u, first, err = r.viaDelta(ctx, tr, d); u != nil {
			return u, nil, nil
		}
	}
	if ctx.Err() != nil || putOff(err) > 0 || tr.from.ofTheLine(err) {
		first.discard()
		return nil, nil, errors.Join(err, ctx.Err())
	}
	if err != nil {
		r.log.InfoContext(ctx, "whole layer fetched instead of a delta", "digest", tr.copies.Digest, "err", err)
	}
	if u, err = r.stage(tr); err != nil || u.Size() > 0 {
		first.discard()
		first = nil
	}
	return u, first, err
}

// discard closes a body that may be nil.
func (b *blobBody) discard() {
	if b != nil {
		_ = b.Close() // everything of interest was read
	}
}

// whenOpen calls ask until it returns no [LaterError]. It returns that error if the transfer need not wait.
func (r *Replicator) whenOpen(ctx context.Context, tr *transfer, ask func() error) error {
	for ctx.Err() == nil {
		back := r.transfers.giveWay(tr, upstreamSoon)
		err := ask()
		back()
		if putOff(err) == 0 || tr.from.Retried && r.transfers.removeIfUnread(tr) {
			return err
		}
		r.transfers.yieldSlot(tr, func() { pause(ctx, min(putOff(err), turnEvery)) })
	}
	return ctx.Err()
}

// viaDelta downloads a delta, and returns the verified blob. If the upstream answers with the whole blob, viaDelta
// returns that answer instead. Readers of the transfer get nothing in the meantime.
func (r *Replicator) viaDelta(ctx context.Context, tr *transfer, d Delta) (*blobstore.Upload, *blobBody, error) {
	received, err := r.cfg.Bytes.Stage(scope+"/deltas/"+tr.from.Name, d.Key(), tr.copies.Size/2)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = received.Cancel() }() // has no effect after Close
	if whole, err := r.pullDelta(ctx, tr, d, received); whole != nil || err != nil {
		if received.Size() > 0 && !errors.Is(err, errLie) && !errors.Is(err, errWhole) && !isLocalDiskError(err) {
			_ = received.Close() // unless the whole blob comes instead, the next transfer continues the delta
		}
		return nil, whole, err
	}
	defer r.transfers.giveWay(tr, upstreamSoon)()
	u, err := r.rebuild(ctx, tr, d, received)
	for again := 0; again < 2 && errors.Is(err, ErrUrgent); again++ { // once for a client, and once for d
		u, err = r.rebuild(ctx, tr, d, received)
	}
	if err != nil && ctx.Err() != nil {
		_ = received.Close() // for the next start
	}
	return u, nil, err
}

// rebuild returns the verified blob of a complete delta. If no client waits, the work has a low priority, which cannot
// be raised. So rebuild ends with ErrUrgent when the first client comes.
func (r *Replicator) rebuild(ctx context.Context, tr *transfer, d Delta, of *blobstore.Upload) (
	*blobstore.Upload, error,
) {
	// This upload is not staged. After a crash, the next transfer would give its unverified bytes to readers.
	u, err := r.cfg.Bytes.Create(scope, tr.copies.Digest.Algorithm(), tr.copies.Size)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	urgency := tr.urgency()
	if urgency > 0 {
		go func() { // ends when rebuild returns
			select {
			case <-tr.awaited:
				stop(ErrUrgent)
			case <-ctx.Done():
			}
		}()
	}
	if err = d.Rebuild(ctx, u, of, urgency); err == nil {
		err = u.Check(tr.copies.Digest) // readers get a complete upload at once (I6)
	}
	if err != nil {
		return nil, errors.Join(cmp.Or(context.Cause(ctx), err), u.Cancel())
	}
	return u, nil
}

// pullDelta appends the rest of a delta to u, unless the upstream answers with the whole blob.
func (r *Replicator) pullDelta(ctx context.Context, tr *transfer, d Delta, u *blobstore.Upload) (*blobBody, error) {
	var whole bool
	p := downloadTarget{from: &Upstream{Name: tr.from.Name}}
	p.from.Open = func(ctx context.Context, offset int64, urgency int) (body io.ReadCloser, size int64, err error) {
		body, size, whole, err = d.Open(ctx, offset, urgency)
		if err == nil && whole && (offset > 0 || p.first != nil) {
			return nil, 0, errors.Join(errWhole, body.Close())
		}
		return body, size, err
	}
	err := r.whenOpen(ctx, tr, func() (err error) {
		p.first, err = r.askUpstream(ctx, p.from, meta.BlobCopies{Size: anySize}, u.Size(), tr.urgency)
		return err
	})
	if err != nil {
		return nil, err
	}
	if whole {
		p.first.left = tr.copies.Size
		return p.first, nil
	}
	p.copies.Size = u.Size() + p.first.left
	tr.hidden = true
	defer func() { tr.hidden = false }()
	return nil, r.pullFrom(ctx, tr, u, p)
}
