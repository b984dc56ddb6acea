package peer

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/opencontainers/go-digest"
)

// Blob opens the blob d at a node, beginning at an offset. size is the size of the whole blob. ctx also limits reading.
// The caller must close the body, and must verify the digest, because the other node may have wrong bytes. If the node
// stops sending, reading returns [ErrStalled]. If the blob ends too early, reading returns [io.ErrUnexpectedEOF].
func (c *Client) Blob(
	ctx context.Context, to Node, d digest.Digest, offset int64,
) (body io.ReadCloser, size int64, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer func() {
		if err != nil {
			cancel(nil)
		}
	}()
	req, err := request(ctx, http.MethodGet, to, pathBlobs+d.String(), nil)
	if err != nil {
		return nil, 0, err
	}
	if offset > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	late := time.AfterFunc(stallMax, func() { cancel(ErrStalled) })
	resp, err := c.send(c.bulk, req, to)
	late.Stop()
	if err != nil {
		return nil, 0, err
	}
	if size, err = sizeIn(resp, d, offset); err != nil {
		_ = resp.Body.Close()
		return nil, 0, fmt.Errorf("%s: %w", to.Server, err)
	}
	return &blobBody{body: resp.Body, ctx: ctx, cancel: cancel, late: late, server: to.Server}, size, nil
}

// sizeIn returns the size of the whole blob from the headers of an answer. It checks that the answer has the requested
// range.
func sizeIn(resp *http.Response, d digest.Digest, offset int64) (int64, error) {
	if got := resp.Header.Get("ETag"); got != etag(d) {
		return 0, fmt.Errorf("%w: expected blob %s, got %.300q", ErrAnswer, d, got)
	}
	if resp.ContentLength < 0 {
		return 0, fmt.Errorf("%w: no length", ErrAnswer)
	}
	size := offset + resp.ContentLength
	want, got := "", resp.Header.Get("Content-Range")
	if offset > 0 {
		want = fmt.Sprintf("bytes %d-%d/%s", offset, size-1, strconv.FormatInt(size, 10))
	}
	if got != want {
		return 0, fmt.Errorf("%w: range %.100q, expected %q", ErrAnswer, got, want)
	}
	return size, nil
}

// A blobBody is the body of a blob. Reading fails if no byte arrives within stallMax.
type blobBody struct {
	body   io.ReadCloser
	ctx    context.Context //nolint:containedctx // its cause tells why reading failed; the transport does not return it
	cancel context.CancelCauseFunc
	late   *time.Timer // cancels the request
	server string
}

// Read implements io.Reader.
func (bb *blobBody) Read(b []byte) (int, error) {
	bb.late.Reset(stallMax)
	n, err := bb.body.Read(b)
	bb.late.Stop()
	if err == nil || err == io.EOF {
		return n, err
	}
	if cause := context.Cause(bb.ctx); cause != nil {
		return n, fmt.Errorf("%s: %w: %w", bb.server, cause, err)
	}
	return n, fmt.Errorf("%s: %w", bb.server, err)
}

// Close implements io.Closer. The connection is reused if the whole body was read.
func (bb *blobBody) Close() error {
	err := bb.body.Close()
	bb.late.Stop()
	bb.cancel(nil)
	return err
}
