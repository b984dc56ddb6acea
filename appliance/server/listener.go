package server

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/pires/go-proxyproto"

	"skerry.dev/skerry/appliance/auth"
)

// A pausableListener can stop accepting connections without closing its socket. New clients then wait in the queue of
// the socket until the next appliance takes it over. An ordinary shutdown would drop a request that the server has just
// read.
type pausableListener struct {
	net.Listener
	shut, closed chan struct{} // closed by stop and by Close
	shutting     sync.Once
	closing      sync.Once
}

// listenError adds to the error of a listener what the user can do.
func listenError(addr string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("address %s is in use; stop the other program, or choose another address: %w", addr, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("this machine does not have the address %s; choose another address: %w", addr, err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("address %s is not allowed; ports below 1024 need root or the capability CAP_NET_BIND_SERVICE: %w",
			addr, err)
	}
	return err
}

// newPausableListener returns a pausableListener that accepts connections from l.
func newPausableListener(l net.Listener) *pausableListener {
	return &pausableListener{Listener: l, shut: make(chan struct{}), closed: make(chan struct{})}
}

// Accept implements [net.Listener].
func (g *pausableListener) Accept() (net.Conn, error) {
	c, err := g.Listener.Accept()
	select {
	case <-g.shut:
		if errors.Is(err, os.ErrDeadlineExceeded) {
			<-g.closed
			return nil, net.ErrClosed
		}
	default:
	}
	return c, err
}

// stop ends accepting. Accept then blocks until Close. Accepted connections are not affected.
func (g *pausableListener) stop() {
	g.shutting.Do(func() {
		close(g.shut)
		if l, ok := g.Listener.(interface{ SetDeadline(time.Time) error }); ok {
			_ = l.SetDeadline(time.Unix(1, 0)) // fails only if the listener is closed
		}
	})
}

// Close implements [net.Listener].
func (g *pausableListener) Close() error {
	err := g.Listener.Close()
	g.closing.Do(func() { close(g.closed) })
	return err
}

// A proxyListener reads the addresses of clients from trusted proxies that speak the PROXY protocol. Such proxies
// forward TLS connections unchanged, so they cannot add a header.
type proxyListener struct {
	net.Listener
	front *auth.Front
}

// BehindProxies returns a listener for clients behind proxies. If front trusts the proxy of a connection, the
// connection has the address of the client.
func BehindProxies(l net.Listener, front *auth.Front) net.Listener { return proxyListener{l, front} }

// Accept implements [net.Listener].
func (l proxyListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil || !l.front.Trusts(c.RemoteAddr().String()) {
		return c, err
	}
	return proxyproto.NewConn(c, proxyproto.WithPolicy(proxyproto.USE)), nil
}
