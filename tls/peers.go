package tls

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	cryptotls "crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"skerry.dev/skerry/appliance/sockets"
)

// The protocols between nodes, as values of ALPN.
const (
	ProtocolRaft = "skerry-raft/1" // for package raft
	ProtocolPeer = "skerry-peer/1" // HTTP/1.1 between members
	ProtocolJoin = "skerry-join/1" // HTTP/1.1 for a node that wants to join; it sends no certificate
)

// PeersConfig configures [OpenPeers]. Dir, Server and Log are required.
type PeersConfig struct {
	// Dir has ca.key and ca.crt, the cluster's authority. Both the directory and the files are created if they do not
	// exist, the directory with mode 0700.
	Dir string

	// KeyFile is the file for the keys of this node. It must be outside Dir, because backups copy Dir. Only
	// [Peers.NodeKey] writes it.
	KeyFile string

	// Bootstrap must be set if this node is not in a cluster yet. Until [Peers.FinishBootstrap] is called, the node uses
	// an authority in memory and does not change the files in Dir.
	Bootstrap bool

	// Server is the identity of this node: the name of the node and of its disk.
	Server string

	// Log receives a warning for each refused node, at most once a minute for each.
	Log *slog.Logger

	// Admit, if not nil, is called for each node with a valid certificate before it is served. If Admit returns an error,
	// the node is refused and receives the text of the error. Admit must not block.
	Admit func(protocol, server string) error

	// Address, if not nil, returns the address where the cluster knows a server, or "" if it knows none. If two processes
	// have one identity, the process at this address goes on. The other is refused with [ErrDuplicate]. Address must not
	// block.
	Address func(server string) string

	// Now is the clock; nil means time.Now. It has no influence on which nodes are trusted.
	Now func() time.Time

	// Network has the sockets; nil means those of the operating system.
	Network sockets.Network
}

// Peers is the trust between the nodes of a cluster. Every node has the key of the cluster's authority and issues its
// own certificate, which names its server. Nodes accept the certificates of this authority, until
// [Peers.SetNodeKeys] requires node keys. All methods are safe for concurrent use.
type Peers struct {
	cfg      PeersConfig
	process  string // random name that distinguishes this process from others with this identity
	keeper   *caStore
	raft     *protocolListener
	http     *protocolListener
	refusals *refusalLog
	metrics  *peerMetrics

	shown   atomic.Pointer[nodeCert] // never nil; replaced with issuing held
	members atomic.Pointer[members]  // never nil
	public  atomic.Pointer[Public]   // nil until OpenPublic

	issuing sync.Mutex // guards ring; held during disk writes
	ring    keyRing

	mu         sync.Mutex // guards the fields below; never held while waiting
	closed     bool
	listeners  []*muxListener
	live       map[*peerConn]struct{}
	dialed     map[*cryptotls.Conn]struct{}
	joins      int // connections in live with ProtocolJoin
	proofs     map[string]probeResult
	duplicates []Duplicate

	asking singleflight.Group // merges concurrent calls of identify
}

// OpenPeers opens the trust between nodes. It creates the authority if there is none. If a file of the authority is
// damaged, it returns an error that names the file.
func OpenPeers(cfg PeersConfig) (*Peers, error) {
	if cfg.Log == nil {
		return nil, errors.New("config: Log is required")
	}
	if err := checkServer(cfg.Server); err != nil {
		return nil, err
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	k, err := openCAStore(cfg.Dir, cfg.Log)
	if err != nil {
		return nil, err
	}
	k.interim = cfg.Bootstrap
	m := newPeerMetrics()
	p := &Peers{
		cfg: cfg, process: strings.ToLower(rand.Text()), keeper: k, metrics: m,
		raft: newProtocolListener(ProtocolRaft), http: newProtocolListener(ProtocolPeer),
		refusals: newRefusals(cfg.Log, cfg.Now, m), live: map[*peerConn]struct{}{}, proofs: map[string]probeResult{},
		dialed: map[*cryptotls.Conn]struct{}{},
	}
	p.members.Store(new(members))
	if p.ring, err = openKeyRing(cfg.KeyFile); err != nil {
		return nil, fmt.Errorf("create node key: %w", err)
	}
	if err := p.issue(); err != nil {
		return nil, err
	}
	return p, nil
}

// Raft returns a listener for connections of [ProtocolRaft]. Closing it refuses new connections; accepted ones stay
// open.
func (p *Peers) Raft() net.Listener { return p.raft }

// HTTP returns a listener for connections of [ProtocolPeer] and [ProtocolJoin]. The caller must serve HTTP without TLS
// on it, because the connections are encrypted already. Each connection has a method Peer() (protocol, server string).
// With ProtocolJoin, server is empty.
func (p *Peers) HTTP() net.Listener { return p.http }

// BootstrapListener returns another listener for the connections of HTTP. After it is closed, the next listener gets
// the connections that follow.
func (p *Peers) BootstrapListener() net.Listener {
	return &tempListener{protocolListener: p.http, over: make(chan struct{})}
}

// FinishBootstrap must be called when this node has become part of a cluster; see PeersConfig.Bootstrap. From then on
// the authority in Dir is used, or created if there is none.
func (p *Peers) FinishBootstrap() error {
	p.keeper.dropInterim()
	return p.issue()
}

// Listen accepts other nodes, but no clients, at an address until Close.
func (p *Peers) Listen(ctx context.Context, network, address string) (net.Addr, error) {
	l, err := sockets.OrSystem(p.cfg.Network).Listen(ctx, network, address)
	if err != nil {
		return nil, err // the error has the operation and the address already
	}
	p.open(l, nil)
	return l.Addr(), nil
}

// Wrap accepts other nodes from l. Clients are refused until [Public.Wrap] is called with the returned listener. A
// starting node may need other nodes before it can serve clients. Peers owns l from now on.
func (p *Peers) Wrap(l net.Listener) net.Listener { return p.open(l, nil) }

// Authority returns certificate and key of the cluster's authority, both PEM. A joining node needs them; see
// [InstallAuthority]. The caller may change the returned slices.
func (p *Peers) Authority() (cert, key []byte, err error) {
	own := p.renewed()
	if key, err = encodeKey(own.ca.key); err != nil {
		return nil, nil, fmt.Errorf("encode key of the authority: %w", err)
	}
	return append([]byte(nil), own.ca.pem...), key, nil
}

// CAHash returns the SHA-256 of the public key of the cluster's authority, in hex; see [DialJoin]. It stays the same
// when the certificate is renewed.
func (p *Peers) CAHash() (string, error) {
	return caHash(p.shown.Load().ca.cert), nil
}

func caHash(ca *x509.Certificate) string {
	sum := sha256.Sum256(ca.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// Disconnect closes the connections that a server opened to this node. The server must connect again, and Admit
// decides again. Call it after a server was removed from the cluster.
func (p *Peers) Disconnect(server string) {
	p.disconnect(func(c *peerConn) bool { return c.server == server })
}

func (p *Peers) disconnect(whom func(*peerConn) bool) {
	p.mu.Lock()
	var gone []*peerConn
	for c := range p.live {
		if whom(c) {
			gone = append(gone, c)
		}
	}
	p.mu.Unlock()
	for _, c := range gone {
		_ = c.Close()
	}
}

// Close closes all addresses and the connections that were not accepted yet. Accepted connections stay open; their
// users must close them.
func (p *Peers) Close() error {
	p.mu.Lock()
	p.closed = true
	listeners := p.listeners
	p.listeners = nil
	p.mu.Unlock()
	errs := []error{p.raft.Close(), p.http.Close()}
	for _, d := range listeners {
		errs = append(errs, d.shutdown())
	}
	return errors.Join(errs...)
}
