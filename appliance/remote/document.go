package remote

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// documentStall is how long a manifest, a configuration or a page of a list may make no progress.
const documentStall = 30 * time.Second

// errLate ends the request for a document that stalls.
var errLate = errors.New("no complete response within " + documentStall.String())

// askDocument sends a request for a document, or a HEAD, and passes the response to read. The wait for a slot does not
// count as a stall.
func (c *Client) askDocument(
	ctx context.Context, r Repository, method, what string, head http.Header, read func(*http.Response) error,
) error {
	return c.WithSlot(ctx, r.Name, func(ctx context.Context) error {
		ctx, stall := wait.WithStallCause(ctx, documentStall, errLate)
		defer stall.Stop()
		answer, err := c.ask(ctx, r, method, what, head)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		answer.Body = io.NopCloser(stall.Reader(answer.Body))
		return read(answer)
	})
}

// limited returns a context for a probe, whose response is not read.
func limited(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, documentStall, errLate)
}

// abandoned reports whether the caller has ended ctx, which is not the fault of a registry.
func abandoned(ctx context.Context) bool {
	return ctx.Err() != nil && !errors.Is(context.Cause(ctx), errLate)
}
