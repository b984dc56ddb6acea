package lines_test

import (
	"context"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

const (
	oneWay     = 300 * time.Millisecond
	recordSize = 16 << 10 // TLS delivers nothing before a record is complete
)

// A wire is a line in fake time, and the listener at its far end. All connections share its rate. They survive an
// outage, as those of TCP do.
type wire struct {
	t       *testing.T
	conns   chan net.Conn
	carried atomic.Int64 // bytes, in both directions

	mu    sync.Mutex // guards the rest
	fault fault
	began time.Time    // of the fault
	free  [2]time.Time // when each direction is idle again
}

// newWire returns a good line to a server.
func newWire(t *testing.T, far http.Handler) *wire {
	w := &wire{t: t, conns: make(chan net.Conn)}
	server := &http.Server{Handler: far}
	go func() { _ = server.Serve(w) }() // ends with the test
	t.Cleanup(func() { _ = server.Shutdown(context.WithoutCancel(t.Context())) })
	return w
}

func (w *wire) Accept() (net.Conn, error) {
	select {
	case c := <-w.conns:
		return c, nil
	case <-w.t.Context().Done():
		return nil, net.ErrClosed
	}
}

func (*wire) Close() error   { return nil }
func (*wire) Addr() net.Addr { return &net.TCPAddr{} }

func (w *wire) spoil(f fault) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fault, w.began = f, time.Now()
}

// downFor returns how much longer nothing passes.
func (w *wire) downFor() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fault.downFor(time.Since(w.began))
}

// reserve returns when n bytes have passed the queue of a direction.
func (w *wire) reserve(direction, n int) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fault.kbit == 0 {
		return 0
	}
	takes := max(time.Until(w.free[direction]), 0) + w.fault.timeFor(n)
	w.free[direction] = time.Now().Add(takes)
	return takes
}

// transport returns a transport on which all hosts are the far end.
func (w *wire) transport() *http.Transport {
	return &http.Transport{DialContext: w.dial, DialTLSContext: w.dial, ExpectContinueTimeout: time.Second}
}

//nolint:contextcheck // a connection outlives the context of its dial
func (w *wire) dial(_ context.Context, _, address string) (net.Conn, error) {
	const timeout = 10 * time.Second
	ctx, down := w.t.Context(), w.downFor()
	if address == firewalledHost+":443" {
		down = time.Hour
	}
	if !wait.For(ctx, min(down, timeout)+4*oneWay) || down > timeout {
		return nil, &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
	}
	client, near := net.Pipe()
	server, far := net.Pipe()
	go w.carry(0, far, near)
	go w.carry(1, near, far)
	select {
	case w.conns <- server:
		return client, nil
	case <-ctx.Done():
		return nil, net.ErrClosed
	}
}

// carry passes the bytes of one direction on, until the connection or the test ends.
func (w *wire) carry(direction int, to, from net.Conn) {
	const kernelGivesUp = 15 * time.Minute
	ctx := w.t.Context()
	defer to.Close()
	defer context.AfterFunc(ctx, func() { _, _ = from.Close(), to.Close() })()
	for record := make([]byte, recordSize); ; {
		idleSince := time.Now()
		n, err := from.Read(record)
		if time.Since(idleSince) > 0 { // otherwise the bytes follow earlier ones
			wait.For(ctx, oneWay)
		}
		down := w.downFor()
		if !wait.For(ctx, min(down, kernelGivesUp)) || err != nil {
			return
		}
		if down > kernelGivesUp {
			_ = from.Close()
			return
		}
		wait.For(ctx, w.reserve(direction, n))
		w.carried.Add(int64(n))
		if _, err := to.Write(record[:n]); err != nil {
			return
		}
	}
}
