package object

import (
	"context"
	"errors"
	"io"

	"github.com/distribution/distribution/v3/registry/storage/driver"
	"github.com/google/uuid"

	"skerry.dev/skerry/blobstore/object/backend"
)

// A multipartUpload is a blob that is sent in pieces and appears as a whole.
type multipartUpload struct {
	store    *Store
	asked    context.Context //nolint:containedctx // context of the caller
	ctx      context.Context //nolint:containedctx // context of the requests; it ends if the object store stalls
	progress *progressTimer
	writer   driver.FileWriter
	to       string           // name under which the blob is sent
	whole    bool             // the complete blob is visible under the name to
	done     func(clean bool) // ends the record in pending; nil if there is none
}

// begin begins to send a blob that will have the name path. It uses another name first in two cases: the object store
// shows incomplete blobs, or path is "" because it is not known yet.
func (s *Store) begin(asked context.Context, through backend.Client, path string) (_ *multipartUpload, err error) {
	p := &multipartUpload{store: s, asked: asked, to: path}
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
func (u *multipartUpload) send(r io.Reader) error {
	defer u.progress.suspend()
	buf := u.store.buffers.Get().(*buffer)
	defer u.store.buffers.Put(buf)
	for {
		n, rerr := r.Read(buf[:])
		if n > 0 {
			u.progress.step(u.store.cfg.StallTimeout)
			if _, err := u.writer.Write(buf[:n]); err != nil {
				return u.store.explain(u.asked, err)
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

// finish makes the blob visible as path. After an error, the caller must call abort.
func (u *multipartUpload) finish(path string) error {
	u.progress.step(u.store.cfg.FinishTimeout)
	if err := u.writer.Commit(u.ctx); err != nil {
		return u.store.explain(u.asked, err)
	}
	u.whole = true
	if u.to != path {
		u.progress.step(u.store.cfg.FinishTimeout)
		if err := u.store.backend.Move(u.ctx, u.to, path); err != nil {
			return u.store.explain(u.asked, err)
		}
	}
	u.end(true)
	return nil
}

// abort deletes what was sent, even if the caller's context has ended, and returns why. Pieces that cannot be
// deleted stay recorded in pending.
func (u *multipartUpload) abort(why error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.asked), u.store.cfg.RequestTimeout)
	defer cancel()
	drop := u.writer.Cancel
	if u.whole {
		drop = func(ctx context.Context) error { return u.store.delete(ctx, u.to) }
	}
	err := drop(ctx)
	if err != nil && !backend.Missing(err) {
		u.store.log.DebugContext(ctx, "cannot delete the pieces of an unfinished blob", "path", u.to, "err", err)
	}
	u.end(err == nil || backend.Missing(err))
	return why
}

func (u *multipartUpload) end(clean bool) {
	u.progress.end()
	if u.done != nil {
		u.done(clean)
	}
}
