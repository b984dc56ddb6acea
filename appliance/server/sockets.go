package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/sockets"
	"skerry.dev/skerry/appliance/wait"
)

// acceptGrace is the time that an accepted connection has to reach the HTTP server before the node reopens.
const acceptGrace = 100 * time.Millisecond

// Sockets are listening sockets by name. An appliance passes them on to the next one in the same process, so that the
// addresses stay. Clients that connect in between wait.
type Sockets map[string]net.Listener

// Close closes the sockets. Listeners that were made from them have their own descriptors, and stay open.
func (s Sockets) Close() error {
	var errs []error
	for _, l := range s {
		errs = append(errs, l.Close())
	}
	return errors.Join(errs...)
}

// Listeners are the listeners of one appliance by name, below TLS. All must be added before the appliance runs.
type Listeners struct {
	network   sockets.Network
	inherited Sockets
	traffic   *Traffic
	all       map[string]*pausableListener

	reopening chan struct{} // closed by Keep
	mu        sync.Mutex    // guards kept
	kept      Sockets
}

// NewListeners returns Listeners that use the inherited sockets, if there are any.
func NewListeners(network sockets.Network, inherited Sockets, traffic *Traffic) *Listeners {
	return &Listeners{
		network: network, inherited: inherited, traffic: traffic,
		all: map[string]*pausableListener{}, reopening: make(chan struct{}),
	}
}

// Listen opens a TCP listener, or takes over the inherited socket with that name. The caller must close it.
func (ls *Listeners) Listen(ctx context.Context, name, addr string) (l net.Listener, err error) {
	if kept := ls.inherited[name]; kept != nil {
		l, err = ls.network.Duplicate(kept)
	} else {
		l, err = ls.network.Listen(ctx, "tcp", addr)
	}
	if err != nil {
		return nil, listenError(addr, err)
	}
	return ls.Add(name, l), nil
}

// Add adds an open listener. The caller must use the result in its place.
func (ls *Listeners) Add(name string, l net.Listener) net.Listener {
	ls.all[name] = newPausableListener(l)
	return ls.all[name]
}

// Keep keeps the sockets open for the next appliance. It calls first before it closes the channel of
// [Listeners.Reopening]. Further calls do nothing.
func (ls *Listeners) Keep(first func()) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.kept != nil {
		return nil
	}

	kept := Sockets{}
	for name, l := range ls.all {
		duplicate, err := ls.network.Duplicate(l.Listener)
		if err != nil {
			return errors.Join(fmt.Errorf("keep the %s socket: %w", name, err), kept.Close())
		}
		kept[name] = duplicate
	}

	first()
	ls.kept = kept
	close(ls.reopening)
	return nil
}

// Reopening returns a channel that is closed when the sockets are kept.
func (ls *Listeners) Reopening() <-chan struct{} { return ls.reopening }

// TakeKept returns the kept sockets once. The caller must close them.
func (ls *Listeners) TakeKept() Sockets {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	kept := ls.kept
	if kept != nil {
		ls.kept = Sockets{}
	}
	return kept
}

// Queue prepares the listeners for a reopening: new connections wait for the next appliance, and Queue returns when the
// accepted ones have been served. If the sockets are not kept, it does nothing.
func (ls *Listeners) Queue(ctx context.Context) {
	select {
	case <-ls.reopening:
	default:
		return
	}
	for _, l := range ls.all {
		l.stop()
	}
	wait.For(ctx, acceptGrace)
	ls.traffic.AwaitAccepted(ctx)
}
