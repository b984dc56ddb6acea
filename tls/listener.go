package tls

import (
	cryptotls "crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	handshakeMax = time.Minute           // thousands of machines may wait for the processors of a small node
	retryAccept  = 50 * time.Millisecond // delay after a failed Accept, for example because no file descriptors are left
)

// A muxListener accepts nodes, and clients too if its address is the public one. Its method Accept returns the
// clients.
//
// The ALPN of the first message distinguishes nodes from clients. So the muxListener does the handshake, and not
// net/http. For clients nothing changes: Accept returns a *cryptotls.Conn whose handshake is complete. Connections
// with a failed handshake are returned too, because net/http logs the error. Only plain HTTP requests are answered
// here.
type muxListener struct {
	net.Listener // closed by shutdown
	peers        *Peers
	handshake    atomic.Pointer[handshakeConfig]
	clients      chan net.Conn
	closed       chan struct{} // closed by Close; no more clients
	close        sync.Once

	mu       sync.Mutex // guards the fields below; never held while waiting
	gone     bool       // shut was called
	arriving map[*pendingConn]struct{}
	running  sync.WaitGroup // accept, and one receive for each connection in arriving
}

// A handshakeConfig configures how connections are accepted. It is immutable.
type handshakeConfig struct {
	config *cryptotls.Config
	public *cryptotls.Config // nil if clients are not accepted
}

// setPublicConfig sets the configuration for clients. If public is nil, clients are refused.
func (d *muxListener) setPublicConfig(public *cryptotls.Config) {
	w := &handshakeConfig{config: &cryptotls.Config{}, public: public}
	if public != nil {
		// All connections share one config, because sessions could not be resumed otherwise.
		w.config = public.Clone()
	}
	w.config.GetConfigForClient = func(hello *cryptotls.ClientHelloInfo) (*cryptotls.Config, error) {
		return d.choose(hello, w.public)
	}
	d.handshake.Store(w)
}

// open accepts nodes from l, and clients if public is not nil. The muxListener owns l.
func (p *Peers) open(l net.Listener, public *cryptotls.Config) *muxListener {
	d := &muxListener{
		Listener: l, peers: p,
		clients: make(chan net.Conn), closed: make(chan struct{}), arriving: map[*pendingConn]struct{}{},
	}
	d.setPublicConfig(public)
	p.mu.Lock()
	closed := p.closed
	if !closed {
		p.listeners = append(p.listeners, d)
		d.running.Add(1)
	}
	p.mu.Unlock()
	if closed {
		_ = d.shutdown()
		return d
	}
	go d.accept() // ends with shut
	return d
}

// accept accepts connections until shutdown is called.
func (d *muxListener) accept() {
	defer d.running.Done()
	for {
		c, err := d.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			if _, ok := d.peers.refusals.shouldLog("accept"); ok {
				d.peers.cfg.Log.Warn("cannot accept connections", "err", err)
			}
			<-time.After(retryAccept)
			continue
		}
		a := &pendingConn{bulkConn: &bulkConn{Conn: c}}
		if d.begin(a) {
			go d.receive(a) // ends when the connection is handed over or refused
		}
	}
}

// A pendingConn is a connection that no listener has taken yet. choose sets its protocol during the handshake, and
// receive reads it afterwards.
type pendingConn struct {
	*bulkConn
	protocol string      // "" for a client
	taken    atomic.Bool // a listener has taken it, but receive may not have returned yet
}

// begin registers a new connection. It closes the connection and returns false after shutdown.
func (d *muxListener) begin(a *pendingConn) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.gone {
		_ = a.Close()
		return false
	}
	d.arriving[a] = struct{}{}
	d.running.Add(1)
	return true
}

func (d *muxListener) end(a *pendingConn) {
	d.mu.Lock()
	delete(d.arriving, a)
	d.mu.Unlock()
	d.running.Done()
}

// receive does the handshake and hands the connection over to the listener of its protocol.
func (d *muxListener) receive(a *pendingConn) {
	defer d.end(a)
	w := d.handshake.Load()
	c := cryptotls.Server(a, w.config)
	_ = a.SetDeadline(time.Now().Add(handshakeMax)) // on a dead connection the handshake fails as well
	err := c.Handshake()                            // limited by the deadline and by shutdown
	_ = a.SetDeadline(time.Time{})
	switch {
	case a.protocol == "" && w.public != nil && isPlainHTTP(err):
		d.peers.cfg.Log.Debug("plain HTTP request rejected", "remote", a.RemoteAddr().String())
		refusePlainHTTP(a.Conn)
	case a.protocol == "" && w.public != nil:
		d.deliver(c)
	case err != nil && a.protocol == "", a.protocol == protocolWho && errors.Is(err, io.EOF):
		// This is debug, because port scanners cause it many times an hour. So does a node that stops asking who is here.
		d.peers.cfg.Log.Debug("no node", "remote", a.RemoteAddr().String(), "err", err)
		_ = c.Close()
	case errors.Is(err, errNoCluster): // other nodes may learn of the join a moment earlier
		d.peers.cfg.Log.Debug("node rejected, this node is not in a cluster yet", "remote", a.RemoteAddr().String())
		_ = c.Close()
	case err != nil:
		d.peers.refusals.refuse(a.protocol, "", a.RemoteAddr(), explain(err))
		_ = c.Close()
	default:
		p := &peerConn{
			Conn: &countingConn{c, d.peers.metrics.traffic(a.protocol)}, secure: c, protocol: a.protocol, peers: d.peers,
			pending: a,
		}
		if chain := c.ConnectionState().PeerCertificates; len(chain) > 0 {
			p.nodeIdentity, _ = identityOf(chain[0]) // the handshake or arrive verifies it
			p.Conn = withDedup(p.Conn, a.protocol)
		}
		d.peers.arrive(p)
	}
}

// deliver passes a client's connection to Accept. It closes the connection if the listener is closed first.
func (d *muxListener) deliver(c net.Conn) {
	select {
	case d.clients <- c:
	case <-d.closed:
		_ = c.Close()
	}
}

// choose returns the configuration for a handshake. It depends on the protocols that the other side offers.
func (d *muxListener) choose(hello *cryptotls.ClientHelloInfo, public *cryptotls.Config) (*cryptotls.Config, error) {
	if len(hello.SupportedProtos) == 1 && isOurs(hello.SupportedProtos[0]) {
		hello.Conn.(*pendingConn).protocol = hello.SupportedProtos[0]
		return d.peers.serverConfig(hello.SupportedProtos[0])
	}
	if public == nil {
		return nil, errNoProtocol
	}
	select {
	case <-d.closed:
		return nil, errClosing
	default:
	}
	if public.GetConfigForClient != nil {
		return public.GetConfigForClient(hello)
	}
	return nil, nil // nil means the config of the listener
}

func isOurs(protocol string) bool {
	return slices.Contains([]string{ProtocolRaft, ProtocolPeer, ProtocolJoin, protocolWho}, protocol)
}

// Accept implements net.Listener. It returns connections of clients.
func (d *muxListener) Accept() (net.Conn, error) {
	select {
	case c := <-d.clients:
		return c, nil
	case <-d.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. Clients are refused from now on; nodes are still accepted.
func (d *muxListener) Close() error {
	d.close.Do(func() { close(d.closed) })
	return nil
}

// shutdown closes the address for nodes and clients, and waits for pending connections.
func (d *muxListener) shutdown() error {
	err := d.Close()
	d.mu.Lock()
	d.gone = true
	err = errors.Join(err, d.Listener.Close())
	for c := range d.arriving {
		if !c.taken.Load() {
			_ = c.Close()
		}
	}
	d.mu.Unlock()
	d.running.Wait()
	return err
}
