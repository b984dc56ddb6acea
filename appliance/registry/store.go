package registry

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// storeError returns the httpError for an error with a reason of the object store. A refusal is never 401, 403 or 404,
// because the client would take it for an answer about its own login or blob.
func storeError(store *blobstore.ReasonError, cause error) *httpError {
	f := &httpError{cause: cause}
	switch {
	case errors.Is(store, blobstore.ErrRefused):
		f.status = http.StatusInternalServerError
		f.code = codeUnknown
		f.message = "the object store rejects a request of the registry; show its reason to an administrator: "
	case errors.Is(store, blobstore.ErrFull):
		f.status = http.StatusInsufficientStorage
		f.code = codeFull
		f.message = "the object store is full; show its reason to an administrator: "
	default:
		f.status = http.StatusServiceUnavailable
		f.code = codeUnavailable
		f.message = "the object store is unavailable; try again: "
	}
	f.message += store.Reason // not as a detail, which many clients do not print
	return f
}

// ofStore reports whether err has a reason of the object store.
func ofStore(err error) bool { return errors.As(err, new(*blobstore.ReasonError)) }

// logReadErrors returns f for [http.ServeContent], which drops the errors of reading. A file stays as it is, so that
// the kernel can send it.
func (r repository) logReadErrors(ctx context.Context, b meta.Blob, f io.ReadSeeker) io.ReadSeeker {
	if _, file := f.(*os.File); file {
		return f
	}
	return errorReportingReader{f, func(err error) {
		if ctx.Err() == nil {
			r.log.WarnContext(ctx, "blob cut short", "repo", r.name, "digest", b.Digest, "err", err)
		}
	}}
}

// An errorReportingReader passes the errors of reading to a function, too.
type errorReportingReader struct {
	io.ReadSeeker
	report func(error)
}

// Read implements [io.Reader].
func (r errorReportingReader) Read(p []byte) (int, error) {
	n, err := r.ReadSeeker.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		r.report(err)
	}
	return n, err
}
