package server

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// firstRequestMax is how long [Traffic.AwaitAccepted] waits for silent connections. A shutdown of net/http would wait
// as long, but would not answer.
const firstRequestMax = 5 * time.Second

// Traffic counts the requests at the public address, so that a stop can wait for them. It is safe for concurrent use.
// The zero value is ready.
type Traffic struct {
	loadMeter
	Running atomic.Int64 // the number of running requests
	pushed  atomic.Int64 // the end of the last request of a push, in Unix nanoseconds
	Pushes  pushTracker  // includes those over the local socket
	fresh   sync.Map     // has the connections whose first request is not answered yet
}

// ConnState tracks the connections for [Traffic.AwaitAccepted]. It is for [http.Server].
func (t *Traffic) ConnState(c net.Conn, state http.ConnState) {
	if state == http.StateNew {
		t.fresh.Store(c, nil)
	} else if state != http.StateActive {
		t.fresh.Delete(c)
	}
}

// AwaitAccepted returns when each accepted connection has got an answer and no request is running, or when ctx ends.
// Clients repeat a request if a used connection closes, but not if a new one does.
func (t *Traffic) AwaitAccepted(ctx context.Context) {
	first, cancel := context.WithTimeout(ctx, firstRequestMax)
	defer cancel()
	wait.Until(first, func() bool {
		for range t.fresh.Range {
			return false
		}
		return true
	})
	wait.Until(ctx, func() bool { return t.Running.Load() == 0 })
}
