package remote

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

// A document is a manifest, a configuration or a page of a list. Each documentStep bytes of it must arrive within
// documentStall. So a large document can cross a thin line, but a registry cannot hold a request with single bytes.
const (
	documentStall = 30 * time.Second
	documentStep  = 16 << 10
)

// errLate ends the request for a document that stalls.
var errLate = errors.New("no complete response within " + documentStall.String())

// askDocument sends a request for a document, or a HEAD, and passes the response to read. The wait for a slot does not
// count as a stall.
func (c *Client) askDocument(
	ctx context.Context, r Repository, method, what string, head http.Header, read func(*http.Response) error,
) error {
	return c.WithSlot(ctx, r.Name, func(ctx context.Context) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		stalled := time.AfterFunc(documentStall, func() { cancel(errLate) })
		defer stalled.Stop()
		answer, err := c.ask(ctx, r, method, what, head)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		answer.Body = &documentBody{ReadCloser: answer.Body, stalled: stalled}
		return read(answer)
	})
}

// A documentBody restarts the timer of its request after each documentStep.
type documentBody struct {
	io.ReadCloser
	stalled *time.Timer
	read    int // since the last restart
}

// Read implements [io.Reader].
func (b *documentBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.read += n
	if b.read >= documentStep {
		b.read = 0
		b.stalled.Reset(documentStall)
	}
	return n, err
}

// limited returns a context for a probe, whose response is not read.
func limited(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, documentStall, errLate)
}

// abandoned reports whether the caller has ended ctx, which is not the fault of a registry.
func abandoned(ctx context.Context) bool {
	return ctx.Err() != nil && !errors.Is(context.Cause(ctx), errLate)
}
