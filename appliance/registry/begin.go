package registry

import (
	"io"
	"net/http"
	"sync"
	"time"

	"skerry.dev/skerry/meta"
)

// beginMax is how long a client waits for the beginning of an answer. Since version 2.3, containerd waits 30 s, but
// another registry may take minutes to send a blob.
const beginMax = 20 * time.Second

// openWithEarlyHeaders is like openWhole. If the blob is in another registry and takes longer than beginMax, it sends
// the headers already; then begun is true. If it returns an error as well, the caller must write nothing. Then the
// connection breaks, and the client repeats the request.
func (r repository) openWithEarlyHeaders(
	w http.ResponseWriter, req *http.Request, b meta.Blob,
) (f io.ReadSeekCloser, begun bool, err error) {
	open := func() (io.ReadSeekCloser, error) { return r.openWhole(req, b) }
	if !b.Remote || conditional(req) {
		f, err = open()
		return f, false, err
	}
	return beginWhile(w, b, open)
}

// beginWhile sends the headers of b if open takes longer than beginMax.
func beginWhile(
	w http.ResponseWriter, b meta.Blob, open func() (io.ReadSeekCloser, error),
) (f io.ReadSeekCloser, begun bool, err error) {
	var mu sync.Mutex // guards over and begun, and w while open is running
	var over bool
	timer := time.AfterFunc(beginMax, func() {
		mu.Lock()
		defer mu.Unlock()
		if over {
			return
		}
		begun = true
		blobHeaders(w.Header(), b, true)
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush() // if this fails, the next write does, too
	})
	f, err = open()
	timer.Stop()
	mu.Lock()
	defer mu.Unlock()
	over = true
	return f, begun, err
}

// headersFirst returns a writer that sends its headers immediately if b is in another registry. A range of such a blob
// may wait longer than beginMax for the download.
func headersFirst(w http.ResponseWriter, b meta.Blob) http.ResponseWriter {
	if !b.Remote {
		return w
	}
	return headerFlusher{w}
}

type headerFlusher struct{ http.ResponseWriter }

// WriteHeader implements [http.ResponseWriter].
func (f headerFlusher) WriteHeader(status int) {
	f.ResponseWriter.WriteHeader(status)
	_ = http.NewResponseController(f.ResponseWriter).Flush() // if this fails, the next write does, too
}

// Unwrap lets [http.ResponseController] use the original writer.
func (f headerFlusher) Unwrap() http.ResponseWriter { return f.ResponseWriter }
