package registry

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// A recorder is a response writer that records the status and the length of the answer. It keeps the abilities of the
// original writer: the kernel can copy files ([io.ReaderFrom]), and deadlines can be set through Unwrap.
type recorder struct {
	http.ResponseWriter
	begun  time.Time
	status int // 0 until the header is written
	sent   int64
}

// recorders saves the allocation of a recorder for each request.
//
//nolint:gochecknoglobals // a pool has no visible state
var recorders = sync.Pool{New: func() any { return new(recorder) }}

var (
	_ io.ReaderFrom   = (*recorder)(nil)
	_ io.StringWriter = (*recorder)(nil)
	_ http.Flusher    = (*recorder)(nil)
)

// WriteHeader implements http.ResponseWriter. It ignores informational answers, because the final one follows.
func (r *recorder) WriteHeader(status int) {
	if r.status == 0 && status >= http.StatusOK {
		r.status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (r *recorder) Write(p []byte) (int, error) {
	n, err := r.ResponseWriter.Write(p)
	r.addSent(int64(n))
	return n, err
}

// WriteString implements io.StringWriter.
func (r *recorder) WriteString(s string) (int, error) {
	n, err := io.WriteString(r.ResponseWriter, s)
	r.addSent(int64(n))
	return n, err
}

// ReadFrom implements io.ReaderFrom, so that the original writer can let the kernel copy files.
func (r *recorder) ReadFrom(src io.Reader) (n int64, err error) {
	if kernel, ok := r.ResponseWriter.(io.ReaderFrom); ok {
		n, err = kernel.ReadFrom(src)
	} else {
		n, err = io.Copy(r.ResponseWriter, src)
	}
	r.addSent(n)
	return n, err
}

// Flush implements http.Flusher. It does nothing if the original writer cannot flush.
func (r *recorder) Flush() { _ = http.NewResponseController(r.ResponseWriter).Flush() }

// Unwrap lets http.ResponseController use the original writer.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// addSent adds n bytes to the length of the answer.
func (r *recorder) addSent(n int64) {
	if r.status == 0 {
		r.status = http.StatusOK
	}
	r.sent += n
}

// code returns the status of the answer. If the handler has set none, it is 200, or statusClientGone if the client has
// gone.
func (r *recorder) code(req *http.Request) int {
	switch {
	case r.status != 0:
		return r.status
	case req.Context().Err() != nil:
		return statusClientGone
	}
	return http.StatusOK
}
