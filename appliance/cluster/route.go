package cluster

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/tls"
)

// The address of a node in the metadata can only change while a majority of the nodes reach each other. So a node that
// does not answer at its address is searched for (search.go), and connections go to the address at which it was found.
// Every connection checks the certificate of the node, so a wrong address leads to an error only (ADR 59).

// slowDial is the time after which a dial starts a search. An address of a former network often gives no answer at all.
const slowDial = 500 * time.Millisecond

// A route is an address at which a server has proved its identity.
type route struct {
	address  string
	recorded string // the address in the metadata at that time
}

// routeTable has the routes to the other servers, in memory only. It is safe for concurrent use.
type routeTable struct {
	wanted chan struct{} // gets a value when missed is not empty; immutable

	mu      sync.Mutex // guards the fields below
	to      map[string]route
	missed  map[string]string    // servers to search for, with the address that the caller of the failed dial gave
	failed  map[string]error     // the error of the last dial, if it failed
	dialed  map[string]time.Time // when the last dial ended
	changed chan struct{}        // closed and replaced when a route gets another address
}

func newRouteTable() *routeTable {
	return &routeTable{
		wanted: make(chan struct{}, 1), changed: make(chan struct{}),
		to: map[string]route{}, missed: map[string]string{}, failed: map[string]error{},
		dialed: map[string]time.Time{},
	}
}

// requestSearch asks for a search for a server.
func (r *routeTable) requestSearch(server, address string) {
	r.mu.Lock()
	r.missed[server] = address
	r.mu.Unlock()
	signal(r.wanted)
}

// fail records why a dial has failed, and asks for a search.
func (r *routeTable) fail(server, address string, err error) {
	r.mu.Lock()
	r.failed[server] = err
	r.mu.Unlock()
	r.requestSearch(server, address)
}

// failure returns the error of the last dial to a server, or nil if the server has answered since.
func (r *routeTable) failure(server string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failed[server]
}

func (r *routeTable) noteDial(server string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dialed[server] = time.Now()
}

func (r *routeTable) lastDial(server string) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dialed[server]
}

// takeMissed returns the servers to search for, and forgets them.
func (r *routeTable) takeMissed() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	missed := r.missed
	r.missed = map[string]string{}
	return missed
}

// signal sends a value to a channel with a buffer, unless a value is waiting there already.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// routeTo returns the address to dial for a server: its route, or else the given address. A route ends when the
// metadata gets another address for the server. The channel is closed when any route changes.
func (c *Cluster) routeTo(server, given string) (address string, changed <-chan struct{}) {
	recorded := c.addressOf(server)
	c.routes.mu.Lock()
	defer c.routes.mu.Unlock()
	if r, ok := c.routes.to[server]; ok && (r.recorded == recorded || r.address == recorded) {
		return r.address, c.routes.changed
	}
	return given, c.routes.changed
}

// setRoute records that a server has answered at an address. It reports whether the address is new.
func (c *Cluster) setRoute(server, address string) (news bool) {
	recorded := c.addressOf(server)
	c.routes.mu.Lock()
	defer c.routes.mu.Unlock()
	if news = c.routes.to[server].address != address; news {
		close(c.routes.changed)
		c.routes.changed = make(chan struct{})
	}
	c.routes.to[server] = route{address, recorded}
	delete(c.routes.failed, server)
	return news
}

// dropRoute lets dials to a server go to its address in the metadata again.
func (c *Cluster) dropRoute(server string) {
	recorded := c.addressOf(server)
	c.routes.mu.Lock()
	defer c.routes.mu.Unlock()
	if _, ok := c.routes.to[server]; ok && recorded != "" {
		c.routes.to[server] = route{recorded, recorded}
	}
}

// routed reports whether a server has answered at any address since this process started.
func (c *Cluster) routed(server string) bool {
	c.routes.mu.Lock()
	defer c.routes.mu.Unlock()
	return c.routes.to[server].address != ""
}

// Detours returns the addresses at which this node reaches other nodes, as far as the metadata does not have them.
func (c *Cluster) Detours() (addresses []string) {
	for _, n := range c.Others() {
		if at, _ := c.routeTo(n.Server, n.Address); at != n.Address {
			addresses = append(addresses, at)
		}
	}
	return addresses
}

// dialPeer connects to another node. All connections to members begin here. It also records two refusals: another
// process has the server ID of this node, or this node was removed from the cluster.
func (c *Cluster) dialPeer(ctx context.Context, protocol, address, server string) (net.Conn, error) {
	conn, err := c.dialRoute(ctx, protocol, address, server)
	if errors.Is(err, errRerouted) {
		conn, err = c.dialRoute(ctx, protocol, address, server)
	}
	if err == nil && protocol == tls.ProtocolRaft {
		c.noteAnswer(server)
	}
	if errors.Is(err, tls.ErrDuplicate) {
		select {
		case c.duplicate <- err:
		default: // duplicateLoop is about to return already
		}
	}
	if errors.Is(err, tls.ErrRefused) && problem.CauseNodeRemoved.In(err.Error()) {
		c.noteRemoval(ctx, server)
	}
	return conn, err
}

// errRerouted ends a slow dial if the server was found at another address.
var errRerouted = errors.New("the node was found at another address")

// dialRoute connects to a server by its route. If the server does not answer soon, dialRoute asks for a search.
func (c *Cluster) dialRoute(ctx context.Context, protocol, given, server string) (net.Conn, error) {
	address, _ := c.routeTo(server, given)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	slow := time.AfterFunc(slowDial, func() { // ends with the dial
		c.routes.requestSearch(server, given)
		for ctx.Err() == nil {
			now, changed := c.routeTo(server, given)
			if now != address {
				cancel(errRerouted)
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	})
	defer slow.Stop()
	conn, err := c.Peers.Dial(ctx, protocol, address, server)
	c.routes.noteDial(server)
	switch {
	case err == nil:
		c.setRoute(server, address)
		c.connected(server, conn.RemoteAddr().String())
	case errors.Is(context.Cause(ctx), errRerouted):
		return nil, errRerouted
	default:
		c.routes.fail(server, given, err)
	}
	return conn, err
}
