package wait

import (
	"context"
	"io"
	"time"
)

// stepBytes is the least amount of data that counts as progress, so that a trickle does not hold a request for ever.
const stepBytes = 16 << 10

// A StallLimit is a timeout that starts again whenever data moves. It is for requests whose size grows with the data.
type StallLimit struct {
	limit  time.Duration
	timer  *time.Timer
	cancel context.CancelCauseFunc
}

// WithStallLimit returns a context that ends if no [StallLimit.Reader] makes progress within limit. Its cause is then
// [context.DeadlineExceeded]. The caller must call Stop.
func WithStallLimit(ctx context.Context, limit time.Duration) (context.Context, *StallLimit) {
	return WithStallCause(ctx, limit, context.DeadlineExceeded)
}

// WithStallCause is [WithStallLimit] with another cause.
func WithStallCause(ctx context.Context, limit time.Duration, cause error) (context.Context, *StallLimit) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, &StallLimit{limit, time.AfterFunc(limit, func() { cancel(cause) }), cancel}
}

// Reader returns a reader of r whose progress restarts the timeout.
func (s *StallLimit) Reader(r io.Reader) io.Reader { return &progressReader{from: r, stall: s} }

// Stop ends the context.
func (s *StallLimit) Stop() {
	s.timer.Stop()
	s.cancel(nil)
}

type progressReader struct {
	from  io.Reader
	stall *StallLimit
	bytes int // since the timeout was last restarted
}

// Read implements [io.Reader].
func (r *progressReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if r.bytes += n; r.bytes >= stepBytes {
		r.bytes = 0
		r.stall.timer.Reset(r.stall.limit)
	}
	return n, err
}
