package registry

import (
	"errors"
	"io"
	"net/http"
	"time"
)

// A request body must bring progressBytes within progressWindow; otherwise the request ends. A timeout for the whole
// body would not let slow links push large layers. Many uploads may share a line of 64 kbit/s.
const (
	progressWindow = time.Minute
	progressBytes  = 8 << 10
)

// A deadlineBody is a request body that fails if it makes no progress. Its errors are *bodyReadError, which
// distinguishes them from errors of the disk.
type deadlineBody struct {
	from    io.Reader
	control *http.ResponseController // nil if the server has no deadlines, as in tests
	got     int                      // bytes since the deadline was last moved
	moved   time.Time                // when the deadline was last moved
	read    time.Time                // when Read last returned
}

// newDeadlineBody returns the body of r. The server removes the deadline at the end of the body, and before the next
// request.
func newDeadlineBody(w http.ResponseWriter, r *http.Request) *deadlineBody {
	b := &deadlineBody{from: r.Body, control: http.NewResponseController(w)}
	b.extend(time.Now())
	return b
}

// extend moves the deadline to the end of the next window.
func (b *deadlineBody) extend(now time.Time) {
	if b.control == nil {
		return
	}
	b.got, b.moved = 0, now
	if err := b.control.SetReadDeadline(now.Add(progressWindow)); err != nil {
		b.control = nil
	}
}

// Read implements [io.Reader].
func (b *deadlineBody) Read(p []byte) (int, error) {
	// After a pause in which this registry was busy, for example with an object store, the client gets a new window.
	if b.control != nil && !b.read.IsZero() && time.Since(b.read) >= time.Second {
		b.extend(time.Now())
	}
	n, err := b.from.Read(p)
	b.read = time.Now()
	b.got += n
	// Moving the deadline costs more than reading, so once per second is enough. The deadline must not move at the end of
	// the body. The server then reads on to notice when the client goes away, and would take a timeout for that.
	if err == nil && b.got >= progressBytes && b.control != nil {
		if now := time.Now(); now.Sub(b.moved) >= time.Second {
			b.extend(now)
		}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return n, &bodyReadError{err}
	}
	return n, err
}
