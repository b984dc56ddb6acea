package trace

import (
	"io"
	"net/http"
)

// A statusRecorder records the status of an answer. It lets the kernel copy files, as the original writer does.
type statusRecorder struct {
	http.ResponseWriter
	status int // 0 until the header is written
}

// WriteHeader implements [http.ResponseWriter]. It ignores informational answers, because the final one follows.
func (r *statusRecorder) WriteHeader(status int) {
	if r.status == 0 && status >= http.StatusOK {
		r.status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

// ReadFrom implements [io.ReaderFrom].
func (r *statusRecorder) ReadFrom(src io.Reader) (int64, error) {
	return io.Copy(r.ResponseWriter, src)
}

// Unwrap returns the original writer, for [http.ResponseController].
func (r *statusRecorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
