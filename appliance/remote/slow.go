package remote

import (
	"context"
	"io"
	"net/http"
)

// Writer returns w with the limits of the link. Each write waits until the link has room for it.
func (l *Link) Writer(ctx context.Context, w http.ResponseWriter) http.ResponseWriter {
	return slowWriter{w, ctx, l}
}

// Body returns body with the limits of the link. Each read waits until the link has room for the bytes that were read.
func (l *Link) Body(ctx context.Context, body io.ReadCloser) io.ReadCloser {
	return slowBody{body, ctx, l}
}

// A slowWriter is an [http.ResponseWriter] with the limits of a link.
type slowWriter struct {
	http.ResponseWriter
	ctx  context.Context //nolint:containedctx // the context of the request
	link *Link
}

// Write implements [io.Writer].
func (s slowWriter) Write(p []byte) (int, error) {
	if err := s.link.Take(s.ctx, len(p)); err != nil {
		return 0, err
	}
	return s.ResponseWriter.Write(p)
}

// Unwrap lets [http.ResponseController] use the original writer.
func (s slowWriter) Unwrap() http.ResponseWriter { return s.ResponseWriter }

// A slowBody is a body with the limits of a link.
type slowBody struct {
	io.ReadCloser
	ctx  context.Context //nolint:containedctx // the context of the request
	link *Link
}

// Read implements [io.Reader].
func (s slowBody) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	late := s.link.Take(s.ctx, n)
	if err == nil {
		err = late
	}
	return n, err
}
