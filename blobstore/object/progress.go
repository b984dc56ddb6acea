package object

import (
	"context"
	"io"
	"time"
)

// A progressTimer aborts a request if the time between two steps is too long.
type progressTimer struct {
	timer  *time.Timer
	cancel context.CancelCauseFunc
}

// watch returns a context that ends if no step follows within the given time. The caller must call end.
func watch(ctx context.Context, within time.Duration) (context.Context, *progressTimer) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, &progressTimer{time.AfterFunc(within, func() { cancel(errStalled) }), cancel}
}

// step starts the timeout again.
func (p *progressTimer) step(within time.Duration) { p.timer.Reset(within) }

// suspend stops the timeout while the object store is not the one that the request waits for.
func (p *progressTimer) suspend() { p.timer.Stop() }

// end ends the context.
func (p *progressTimer) end() {
	p.timer.Stop()
	p.cancel(context.Canceled)
}

// A progressReader starts a timeout again at each read.
type progressReader struct {
	from   io.ReaderAt
	timer  *progressTimer
	within time.Duration
}

// ReadAt implements [io.ReaderAt].
func (r progressReader) ReadAt(p []byte, off int64) (int, error) {
	r.timer.step(r.within)
	return r.from.ReadAt(p, off)
}
