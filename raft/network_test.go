package raft_test

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/raft"
)

// latency is the duration of a request on the network in memory. Without it, a loop of requests would stop fake time.
const latency = time.Millisecond

// inFakeTime runs a test under synctest. The test fails if a closed node leaves a goroutine behind.
func inFakeTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Minute) }) // runs last, and lets pending timeouts expire
		test(t)
	})
}

var (
	listeners sync.Map // address → *listener
	hosts     atomic.Int64
)

// listen opens an address, or a new one if address is empty. Tests use a network in memory, because fake time stands
// still while a goroutine waits for a socket. Benchmarks use TCP.
func listen(tb testing.TB, address string) net.Listener {
	tb.Helper()
	if _, benchmark := tb.(*testing.B); benchmark {
		return listenTCP(tb, address)
	}
	if address == "" {
		address = fmt.Sprintf("host%d.test:5000", hosts.Add(1))
	}
	l := &listener{address: address, conns: make(chan net.Conn), closed: make(chan struct{})}
	if _, used := listeners.LoadOrStore(address, l); used {
		tb.Fatalf("%s is in use", address)
	}
	return l
}

func listenTCP(tb testing.TB, address string) net.Listener {
	tb.Helper()
	if address == "" {
		address = "127.0.0.2:0" // no outgoing connection can take the port before a restart
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		tb.Fatal(err)
	}
	return l
}

// dialer returns the Config.Dial for the network of l.
func dialer(l net.Listener) func(context.Context, raft.Server) (net.Conn, error) {
	if _, inMemory := l.(*listener); inMemory {
		return dialInMemory
	}
	return func(ctx context.Context, to raft.Server) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", to.Address)
	}
}

func dialInMemory(ctx context.Context, to raft.Server) (net.Conn, error) {
	found, _ := listeners.Load(to.Address)
	l, ok := found.(*listener)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	ours, theirs := net.Pipe()
	select {
	case l.conns <- theirs:
		return slowConn{ours}, nil
	case <-l.closed:
		return nil, syscall.ECONNREFUSED
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// A listener is a net.Listener in memory, and its own net.Addr.
type listener struct {
	address string
	conns   chan net.Conn
	closed  chan struct{}
}

func (l *listener) Addr() net.Addr  { return l }
func (l *listener) Network() string { return "memory" }
func (l *listener) String() string  { return l.address }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	if listeners.CompareAndDelete(l.address, l) {
		close(l.closed)
	}
	return nil
}

// A slowConn delays each write by the latency.
type slowConn struct{ net.Conn }

func (c slowConn) Write(p []byte) (int, error) {
	<-time.After(latency)
	return c.Conn.Write(p)
}
