// Package sockets has the one interface through which a node listens, dials and resolves names (ADR 303).
//
// The program uses the sockets of the operating system. A test can give a node another [Network] in its settings. The
// node adds that network to the contexts of its jobs and requests, so the clients below them need no further setting.
package sockets

import (
	"context"
	"net"
)

// A Network opens sockets. It must be safe for concurrent use.
type Network interface {
	// Listen is like [net.ListenConfig.Listen].
	Listen(ctx context.Context, network, address string) (net.Listener, error)
	// Duplicate returns a second listener for the socket of l. The socket stays open until both listeners are closed.
	Duplicate(l net.Listener) (net.Listener, error)
	// Dial is like [net.Dialer.DialContext]. It must call d.Control, because that function may reject the address.
	Dial(ctx context.Context, d *net.Dialer, network, address string) (net.Conn, error)
	// LookupHost is like [net.Resolver.LookupHost].
	LookupHost(ctx context.Context, host string) ([]string, error)
	// LookupIPAddr is like [net.Resolver.LookupIPAddr].
	LookupIPAddr(ctx context.Context, host string) ([]net.IPAddr, error)
}

type contextKey struct{}

// With returns a context that carries n. If n is nil, it returns ctx.
func With(ctx context.Context, n Network) context.Context {
	if n == nil {
		return ctx
	}
	return context.WithValue(ctx, contextKey{}, n)
}

// Of returns the network that ctx carries, or else the network of the operating system.
func Of(ctx context.Context) Network {
	n, _ := ctx.Value(contextKey{}).(Network)
	return OrSystem(n)
}

// OrSystem returns n. If n is nil, it returns the network of the operating system.
func OrSystem(n Network) Network {
	if n == nil {
		return system{net.DefaultResolver}
	}
	return n
}

// BaseContext returns a value for [net/http.Server.BaseContext], with which the contexts of all requests carry n.
func BaseContext(n Network) func(net.Listener) context.Context {
	return func(net.Listener) context.Context { return With(context.Background(), n) }
}

// system is the network of the operating system.
type system struct{ *net.Resolver }

// Listen implements [Network].
func (system) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	return new(net.ListenConfig).Listen(ctx, network, address)
}

// Dial implements [Network].
func (system) Dial(ctx context.Context, d *net.Dialer, network, address string) (net.Conn, error) {
	return d.DialContext(ctx, network, address)
}
