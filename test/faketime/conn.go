package faketime

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// bufferBytes is the number of unread bytes at which a write blocks. Linux allows a socket as many.
const bufferBytes = 4 << 20

// A monitor guards some fields, and lets goroutines wait for their changes. Fake time passes during such a wait.
type monitor struct{ changed *sync.Cond }

func newMonitor() monitor { return monitor{sync.NewCond(new(sync.Mutex))} }

// change calls f with the lock, and wakes all waiting goroutines.
func (m monitor) change(f func()) {
	m.changed.L.Lock()
	defer m.changed.L.Unlock()
	f()
	m.changed.Broadcast()
}

// await calls try with the lock after each change, until try returns true. It returns an error if e is closed first, or
// if the deadline of e passes.
func (m monitor) await(e *end, try func() bool) error {
	m.changed.L.Lock()
	defer m.changed.L.Unlock()
	for {
		switch {
		case e.closed:
			return net.ErrClosed
		case !e.deadline.IsZero() && !time.Now().Before(e.deadline):
			return os.ErrDeadlineExceeded
		case try():
			m.changed.Broadcast()
			return nil
		case e.deadline.IsZero():
			m.changed.Wait()
		default:
			timer := time.AfterFunc(time.Until(e.deadline), func() { m.change(func() {}) })
			m.changed.Wait()
			timer.Stop()
		}
	}
}

// An end is the state of one user of a monitor: a listener, a reader or a writer.
type end struct {
	closed   bool
	deadline time.Time
}

// A socket is a listening address. Several listeners can share it.
type socket struct {
	address net.Addr
	users   int // guarded by the network

	monitor
	queue []*conn // not accepted yet
}

// A listener accepts the connections of a socket.
type listener struct {
	*socket
	end
	closing sync.Once
}

// Accept implements [net.Listener].
func (l *listener) Accept() (c net.Conn, err error) {
	err = l.await(&l.end, func() bool {
		if len(l.queue) > 0 {
			c, l.queue = l.queue[0], l.queue[1:]
		}
		return c != nil
	})
	if err != nil {
		return nil, &net.OpError{Op: "accept", Net: l.address.Network(), Addr: l.address, Err: err}
	}
	return c, nil
}

// Close implements [net.Listener].
func (l *listener) Close() error {
	err := net.ErrClosed
	l.closing.Do(func() {
		l.change(func() { l.closed = true })
		memory.release(l.socket)
		err = nil
	})
	return err
}

// Addr implements [net.Listener].
func (l *listener) Addr() net.Addr { return l.address }

// SetDeadline is like [net.TCPListener.SetDeadline].
func (l *listener) SetDeadline(t time.Time) error {
	l.change(func() { l.deadline = t })
	return nil
}

// A stream is one direction of a connection.
type stream struct {
	monitor
	unread         bytes.Buffer
	reader, writer end
	reset          bool // bytes were written after the reader had closed
}

// A conn is one side of a connection.
type conn struct {
	local, remote net.Addr
	in, out       *stream
}

// connect returns both sides of a new connection.
func connect(from, to net.Addr) (client, server *conn) {
	up, down := &stream{monitor: newMonitor()}, &stream{monitor: newMonitor()}
	return &conn{from, to, down, up}, &conn{to, from, up, down}
}

// Read implements [net.Conn].
func (c *conn) Read(b []byte) (n int, err error) {
	s := c.in
	err = s.await(&s.reader, func() bool {
		n, _ = s.unread.Read(b) // an empty buffer is not the end of the stream
		return n > 0 || len(b) == 0 || s.writer.closed
	})
	if err == nil && n == 0 && len(b) > 0 {
		return 0, io.EOF
	}
	return n, c.failure("read", err)
}

// Write implements [net.Conn]. As with TCP, only the second write fails after the other side has closed.
func (c *conn) Write(b []byte) (int, error) {
	s, broken := c.out, false
	err := s.await(&s.writer, func() bool {
		switch {
		case s.reader.closed:
			broken, s.reset = s.reset, true
		case s.unread.Len() < bufferBytes:
			s.unread.Write(b)
		default:
			return false
		}
		return true
	})
	if broken {
		err = os.NewSyscallError("write", syscall.EPIPE)
	}
	if err != nil {
		return 0, c.failure("write", err)
	}
	return len(b), nil
}

// failure returns err in the form of package net, or nil.
func (c *conn) failure(op string, err error) error {
	if err == nil {
		return nil
	}
	return &net.OpError{Op: op, Net: c.local.Network(), Source: c.local, Addr: c.remote, Err: err}
}

// Close implements [net.Conn].
func (c *conn) Close() (err error) {
	c.in.change(func() {
		if c.in.reader.closed {
			err = c.failure("close", net.ErrClosed)
		}
		c.in.reader.closed, c.in.unread = true, bytes.Buffer{}
	})
	c.out.change(func() { c.out.writer.closed = true })
	return err
}

// LocalAddr implements [net.Conn].
func (c *conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements [net.Conn].
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline implements [net.Conn].
func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t) // it never fails
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements [net.Conn].
func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.reader.deadline = t })
	return nil
}

// SetWriteDeadline implements [net.Conn].
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.change(func() { c.out.writer.deadline = t })
	return nil
}
