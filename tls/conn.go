package tls

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// takeMax is how long a connection waits until its protocol is served. The wait occurs mostly while the appliance
	// starts.
	takeMax  = 10 * time.Second
	greetMax = 5 * time.Second
	joinsMax = 32 // concurrent connections of ProtocolJoin; anyone can open one
)

// A peerConn is a connection that another node opened, after its certificate was checked. It is not a *cryptotls.Conn,
// because net/http would check the negotiated protocol, not know ours, and close the connection.
//
// The accepting side sends a greeting first. It is one byte: 0 if the node is admitted, otherwise the length of the
// reason that follows. Without the greeting, a refused node would learn of the refusal only after it had sent a
// request. It could then not tell whether the request had any effect.
type peerConn struct {
	net.Conn
	nodeIdentity                 // empty with ProtocolJoin
	secure       *cryptotls.Conn // the TLS connection itself, without the byte counter and the frames
	protocol     string
	pending      *pendingConn
	peers        *Peers
	once         sync.Once
	admitted     atomic.Bool
}

// CloseWrite ends the sending direction. HTTP servers use it so that the last answer arrives before they close a
// connection whose request they did not read to the end.
func (c *peerConn) CloseWrite() error { return c.secure.CloseWrite() }

// Peer returns the protocol of the connection and the server at the other end. With [ProtocolJoin], server is empty.
func (c *peerConn) Peer() (protocol, server string) { return c.protocol, c.server }

// Binding returns the channel binding of the connection, the same value as at the end that called [DialBound].
func (c *peerConn) Binding() ([]byte, error) { return binding(c.secure) }

// Close implements net.Conn.
func (c *peerConn) Close() error {
	c.once.Do(func() { c.peers.forget(c) })
	return c.Conn.Close()
}

// greet sends the greeting. An empty reason admits the node.
func (c *peerConn) greet(reason string) error {
	reason = reason[:min(len(reason), 255)]
	err := c.SetWriteDeadline(time.Now().Add(greetMax))
	if err == nil {
		_, err = c.secure.Write(append([]byte{byte(len(reason))}, reason...))
	}
	return errors.Join(err, c.SetWriteDeadline(time.Time{}))
}

// remember adds a connection to the live ones. It returns an error if this node is closing, or if too many nodes are
// joining.
func (p *Peers) remember(c *peerConn) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return errClosing
	}
	if c.protocol == ProtocolJoin {
		if p.joins == joinsMax {
			return fmt.Errorf("%d nodes are joining already; try again later", joinsMax)
		}
		p.joins++
	}
	p.live[c] = struct{}{}
	return nil
}

func (p *Peers) forget(c *peerConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, ok := p.live[c]; ok && c.protocol == ProtocolJoin {
		p.joins--
	}
	delete(p.live, c)
}

// serverConfig returns the configuration for a handshake with a node.
func (p *Peers) serverConfig(protocol string) (*cryptotls.Config, error) {
	own := p.shown.Load()
	config := &cryptotls.Config{
		MinVersion:   cryptotls.VersionTLS13,
		NextProtos:   []string{protocol},
		Certificates: []cryptotls.Certificate{*own.leaf},
		// A resumed session would admit a node that was verified at an earlier time.
		SessionTicketsDisabled: true,
	}
	if protocol == ProtocolJoin {
		// A joining node knows the hash of the authority's key, so it needs the authority's certificate.
		config.Certificates[0].Certificate = [][]byte{own.leaf.Leaf.Raw, p.renewed().ca.cert.Raw}
		return config, nil
	}
	if p.keeper.isInterim() {
		return nil, errNoCluster
	}
	// crypto/tls checks that the node has the key of its certificate. Its own check of the chain would use the clock.
	config.ClientAuth = cryptotls.RequireAnyClientCert
	config.VerifyConnection = func(s cryptotls.ConnectionState) error {
		if p.members.Load().keysOnly { // admit verifies the key, so that a removed node learns why it is refused
			_, err := identityOf(s.PeerCertificates[0])
			return err
		}
		_, err := p.verifyMember(s.PeerCertificates, x509.ExtKeyUsageClientAuth)
		return err
	}
	return config, nil
}

// arrive hands a connection to the listener of its protocol, or refuses it.
func (p *Peers) arrive(c *peerConn) {
	if c.protocol == protocolWho {
		p.asked(c)
		return
	}
	err := p.remember(c)
	if err == nil && c.protocol != ProtocolJoin {
		err = p.admit(c)
	}
	if err == nil {
		c.admitted.Store(true)
		err = p.listenerOf(c.protocol).put(c)
	}
	if err == nil {
		return
	}
	p.refusals.refuse(c.protocol, c.server, c.RemoteAddr(), err)
	reason := err.Error()
	if errors.Is(err, ErrDuplicate) {
		reason = duplicatePrefix + reason
	}
	_ = c.greet(reason) // if the node is gone already, it learns no reason
	_ = c.Close()
}

// admit returns an error unless a remembered connection comes from a member.
func (p *Peers) admit(c *peerConn) error {
	if p.cfg.Admit != nil {
		if refused := p.cfg.Admit(c.protocol, c.server); refused != nil {
			return notAdmittedError{refused}
		}
	}
	if err := p.verifyConn(c.secure); err != nil {
		return err
	}
	return p.checkNotDuplicate(c)
}

func (p *Peers) listenerOf(protocol string) *protocolListener {
	if protocol == ProtocolRaft {
		return p.raft
	}
	return p.http
}

// A protocolListener is a listener for one protocol. Peers passes it the connections.
type protocolListener struct {
	protocol string
	conns    chan *peerConn
	done     chan struct{} // closed by Close
	close    sync.Once
}

var _ net.Listener = (*protocolListener)(nil)

func newProtocolListener(protocol string) *protocolListener {
	return &protocolListener{protocol: protocol, conns: make(chan *peerConn), done: make(chan struct{})}
}

var (
	errClosing = errors.New("this node is closing")
	errNobody  = errors.New("this node does not serve this protocol yet; try again")
)

// put waits until a caller of Accept takes the connection. It returns an error after takeMax, or if the listener is
// closed.
func (q *protocolListener) put(c *peerConn) error {
	late := time.NewTimer(takeMax)
	defer late.Stop()
	select {
	case q.conns <- c:
		return nil
	case <-q.done:
		return errClosing
	case <-late.C:
		return errNobody
	}
}

// Accept implements net.Listener.
func (q *protocolListener) Accept() (net.Conn, error) { return q.take(nil) }

// take is Accept with a channel that ends it. If over is nil, only Close ends it.
func (q *protocolListener) take(over <-chan struct{}) (net.Conn, error) {
	for {
		select {
		case c := <-q.conns:
			if c.greet("") == nil {
				c.pending.taken.Store(true)
				return c, nil
			}
			_ = c.Close()
		case <-over:
			return nil, net.ErrClosed
		case <-q.done:
			return nil, net.ErrClosed
		}
	}
}

// Close implements net.Listener.
func (q *protocolListener) Close() error {
	q.close.Do(func() { close(q.done) })
	return nil
}

// Addr implements net.Listener.
func (q *protocolListener) Addr() net.Addr { return protocolAddr(q.protocol) }

// A tempListener accepts from a protocolListener for a limited time. Closing it leaves the protocolListener open for
// the next user.
type tempListener struct {
	*protocolListener
	over chan struct{} // closed by Close
	end  sync.Once
}

// Accept implements net.Listener.
func (s *tempListener) Accept() (net.Conn, error) { return s.take(s.over) }

// Close implements net.Listener.
func (s *tempListener) Close() error {
	s.end.Do(func() { close(s.over) })
	return nil
}

// A protocolAddr is the address of a listener that receives its connections from several addresses.
type protocolAddr string

// Network implements net.Addr.
func (protocolAddr) Network() string { return "skerry" }

// String implements net.Addr.
func (a protocolAddr) String() string { return string(a) }
