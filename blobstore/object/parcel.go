package object

import (
	"context"
	"errors"
	"io"

	"github.com/distribution/distribution/v3/registry/storage/driver"
	"github.com/google/uuid"

	"skerry.dev/skerry/blobstore/object/backend"
)

// A parcel is a blob that is sent in pieces and appears as a whole.
type parcel struct {
	store    *Store
	asked    context.Context //nolint:containedctx // context of the caller
	ctx      context.Context //nolint:containedctx // context of the requests; it ends if the object store stalls
	progress *progress
	writer   driver.FileWriter
	to       string           // name under which the blob is sent
	whole    bool             // the complete blob is visible under the name to
	done     func(clean bool) // ends the record in pending; nil if there is none
}

// begin begins to send a blob that will have the name path. It uses another name first in two cases: the object store
// shows incomplete blobs, or path is "" because it is not known yet.
func (s *Store) begin(asked context.Context, through backend.Client, path string) (_ *parcel, err error) {
	p := &parcel{store: s, asked: asked, to: path}
	if path == "" || !through.Atomic {
		p.to = uploadsDir + "/" + uuid.NewString()
	}
	if through.Abort != nil {
		if p.done, err = s.pending.begin(p.to); err != nil {
			return nil, err
		}
	}
	p.ctx, p.progress = watch(asked, s.cfg.StallTimeout)
	p.writer, err = through.Writer(p.ctx, p.to, false) //nolint:contextcheck // derived from asked
	if err != nil {
		err = s.explain(asked, err)
		p.end(true)
		return nil, err
	}
	p.progress.suspend()
	return p, nil
}

// send adds all bytes of r. After each piece that the object store accepts, the timeout begins again.
func (p *parcel) send(r io.Reader) error {
	defer p.progress.suspend()
	buf := p.store.buffers.Get().(*buffer)
	defer p.store.buffers.Put(buf)
	for {
		n, rerr := r.Read(buf[:])
		if n > 0 {
			p.progress.step(p.store.cfg.StallTimeout)
			if _, err := p.writer.Write(buf[:n]); err != nil {
				return p.store.explain(p.asked, err)
			}
		}
		if errors.Is(rerr, io.EOF) {
			return nil
		}
		if rerr != nil {
			return rerr
		}
	}
}

// finish makes the blob visible as path. After an error, the caller must call giveUp.
func (p *parcel) finish(path string) error {
	p.progress.step(p.store.cfg.FinishTimeout)
	if err := p.writer.Commit(p.ctx); err != nil {
		return p.store.explain(p.asked, err)
	}
	p.whole = true
	if p.to != path {
		p.progress.step(p.store.cfg.FinishTimeout)
		if err := p.store.backend.Move(p.ctx, p.to, path); err != nil {
			return p.store.explain(p.asked, err)
		}
	}
	p.end(true)
	return nil
}

// giveUp deletes what was sent, even if the caller's context has ended, and returns why. Pieces that cannot be
// deleted stay recorded in pending.
func (p *parcel) giveUp(why error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(p.asked), p.store.cfg.RequestTimeout)
	defer cancel()
	drop := p.writer.Cancel
	if p.whole {
		drop = func(ctx context.Context) error { return p.store.delete(ctx, p.to) }
	}
	err := drop(ctx)
	if err != nil && !backend.Missing(err) {
		p.store.log.DebugContext(ctx, "cannot delete the pieces of an unfinished blob", "path", p.to, "err", err)
	}
	p.end(err == nil || backend.Missing(err))
	return why
}

func (p *parcel) end(clean bool) {
	p.progress.end()
	if p.done != nil {
		p.done(clean)
	}
}
