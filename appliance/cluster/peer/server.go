package peer

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"
)

// Server returns an HTTP server for h, which comes from [Handler]. Its connections must have a method Peer() (protocol,
// server string).
func Server(h http.Handler, log *slog.Logger) *http.Server {
	return &http.Server{
		Handler:           paced(h),
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    headerMax,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			if p, ok := c.(interface {
				Peer() (protocol, server string)
			}); ok {
				var id identity
				id.protocol, id.server = p.Peer()
				id.conn, _ = c.(channelBinder)
				return context.WithValue(ctx, identityKey{}, id)
			}
			return ctx // the handler refuses the request
		},
	}
}

// An identity describes the other end of a connection.
type identity struct {
	protocol, server string
	conn             channelBinder // nil if the connection has no binding
}

// identityKey is the key of the identity in a context.
type identityKey struct{}

// identityOf returns the identity of the sender of a request.
func identityOf(r *http.Request) identity {
	id, _ := r.Context().Value(identityKey{}).(identity)
	return id
}

// paced serves h, and closes a connection on which no byte moves for too long. A deadline for the whole request would
// break the transfer of large blobs over slow links.
func paced(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, pathPublic+"/") {
			// Clients may be as slow through another node as they may be here.
			h.ServeHTTP(w, r)
			return
		}
		// Deadlines are not supported in tests, so errors are ignored. The server removes the deadlines after the request.
		rc := http.NewResponseController(w)
		if r.Body != nil && r.Body != http.NoBody {
			r.Body = &pacedReader{ReadCloser: r.Body, rc: rc}
		}
		// The server writes what is still buffered after h has returned.
		defer func() { _ = rc.SetWriteDeadline(time.Now().Add(stallMax)) }()
		h.ServeHTTP(&pacedWriter{w, rc}, r)
	})
}

// A pacedReader is a body whose reads have a deadline.
type pacedReader struct {
	io.ReadCloser
	rc  *http.ResponseController
	end time.Time // the deadline for the whole body; zero means none
}

// Read implements io.Reader. After the last byte the server removes the deadline, because it reads on to notice when
// the client goes away.
func (p *pacedReader) Read(b []byte) (int, error) {
	at := time.Now().Add(stallMax)
	if !p.end.IsZero() && p.end.Before(at) {
		at = p.end
	}
	_ = p.rc.SetReadDeadline(at)
	n, err := p.ReadCloser.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return n, errors.Join(ErrStalled, err)
	}
	return n, err
}

// A pacedWriter is a response writer whose writes have a deadline.
type pacedWriter struct {
	http.ResponseWriter
	rc *http.ResponseController
}

// Write implements io.Writer. Each piece of a large body gets its own deadline.
func (p *pacedWriter) Write(b []byte) (written int, err error) {
	for piece := range slices.Chunk(b, bulkBytes) {
		_ = p.rc.SetWriteDeadline(time.Now().Add(stallMax))
		n, err := p.ResponseWriter.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Flush implements http.Flusher.
func (p *pacedWriter) Flush() {
	_ = p.rc.SetWriteDeadline(time.Now().Add(stallMax))
	_ = p.rc.Flush() // if this fails, the next write does, too
}

// Unwrap lets [http.ResponseController] use the original writer.
func (p *pacedWriter) Unwrap() http.ResponseWriter { return p.ResponseWriter }
