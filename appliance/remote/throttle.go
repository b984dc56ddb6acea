package remote

import (
	"context"
	"io"
	"net/http"
)

// Writer returns w with the limits of the link. Each write waits until the link has room for it.
func (l *Link) Writer(ctx context.Context, w http.ResponseWriter) http.ResponseWriter {
	return throttledWriter{w, ctx, l}
}

// Body returns body with the limits of the link. Each read waits until the link has room for the bytes that were read.
func (l *Link) Body(ctx context.Context, body io.ReadCloser) io.ReadCloser {
	return throttledBody{body, ctx, l}
}

// A throttledWriter is an [http.ResponseWriter] with the limits of a link.
type throttledWriter struct {
	http.ResponseWriter
	ctx  context.Context //nolint:containedctx // the context of the request
	link *Link
}

// Write implements [io.Writer].
func (w throttledWriter) Write(p []byte) (int, error) {
	if err := w.link.Take(w.ctx, len(p)); err != nil {
		return 0, err
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap lets [http.ResponseController] use the original writer.
func (w throttledWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// A throttledBody is a body with the limits of a link.
type throttledBody struct {
	io.ReadCloser
	ctx  context.Context //nolint:containedctx // the context of the request
	link *Link
}

// Read implements [io.Reader].
func (b throttledBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	late := b.link.Take(b.ctx, n)
	if err == nil {
		err = late
	}
	return n, err
}
