package tls

import (
	"context"
	cryptotls "crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/sockets"
)

// dialMax limits a dial, even if the context allows more.
const dialMax = 10 * time.Second

var (
	// ErrOtherCluster is returned if a certificate was signed by the authority of another cluster.
	ErrOtherCluster = errors.New("another cluster")

	// ErrOtherAuthority is returned with ErrOtherCluster if the certificate names the expected server. Then the files of
	// the authority were replaced on one of the two nodes.
	ErrOtherAuthority = errors.New("the server has another authority")

	// ErrOtherServer is returned if another server answered than the expected one. Either the address now belongs to
	// another server, or the disk of the server was wiped.
	ErrOtherServer = errors.New("another server")

	// ErrRefused is returned if the other node refused the connection.
	ErrRefused = errors.New("rejected by the other node")

	// ErrBusy is returned with ErrRefused if the other node is starting or closing.
	ErrBusy = errors.New("it is starting or closing")

	// ErrNoCluster is returned with ErrRefused if the other node has no cluster yet.
	ErrNoCluster = errors.New("it is not in a cluster yet")

	// ErrProtocol is returned if the other side does not support the protocol.
	ErrProtocol = errors.New("check that it is a Skerry node of a current version")
)

// Dial connects to a node for one of the protocols between nodes. The address is a host name, which is resolved now,
// and a port. If Dial returns an error, no data was sent to the other node. If it returns a connection, the other node
// serves the protocol.
//
// Dial returns [ErrOtherServer] if server is not empty and another server answers. It returns [ErrOtherCluster] if the
// node belongs to another cluster, and [ErrRefused] if the node refuses the connection.
func (p *Peers) Dial(ctx context.Context, protocol, address, server string) (net.Conn, error) {
	c, err := dial(sockets.With(ctx, p.cfg.Network), address, p.clientConfig(protocol, server))
	var tracked dialedConn
	if err == nil {
		tracked, err = p.track(&countingConn{c, p.metrics.traffic(protocol)})
	}
	p.metrics.dialed(protocol, err)
	if err != nil && server != "" {
		return nil, fmt.Errorf("dial %s (%s): %w", server, address, err)
	}
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", address, err)
	}
	return withDedup(tracked, protocol), nil
}

// clientConfig returns the configuration for a handshake with a member. If server is empty, any member will do.
func (p *Peers) clientConfig(protocol, server string) *cryptotls.Config {
	own := p.shown.Load()
	return &cryptotls.Config{
		NextProtos: []string{protocol},
		VerifyConnection: func(s cryptotls.ConnectionState) error {
			got, err := p.verifyMember(s.PeerCertificates, x509.ExtKeyUsageServerAuth)
			if err == nil && server != "" && got.server != server {
				return fmt.Errorf("%w: it is %s", ErrOtherServer, got.server)
			}
			named := errors.Is(err, ErrOtherCluster) && server != "" && s.PeerCertificates[0].Subject.CommonName == server
			if named && errors.Is(err, errNoNodeKey) {
				return ErrNodeKey
			}
			if named {
				return fmt.Errorf("%w: %w", ErrOtherAuthority, err)
			}
			return err
		},
		// Send the certificate whatever authorities the other side names, because its refusal is then more specific than "no
		// certificate".
		GetClientCertificate: func(*cryptotls.CertificateRequestInfo) (*cryptotls.Certificate, error) {
			return own.leaf, nil
		},
	}
}

// DialJoin connects to a node of a cluster that this node wants to join. This node sends no certificate. It accepts a
// node whose chain ends with the authority that caHash names; see [Peers.CAHash].
//
// DialJoin returns [ErrOtherCluster] if the node has another authority, and [ErrRefused] if the node refuses the
// connection.
func DialJoin(ctx context.Context, address, caHash string) (net.Conn, error) {
	if b, err := hex.DecodeString(caHash); err != nil || len(b) != 32 {
		return nil, fmt.Errorf("join %s: %.80q is not a CA hash; copy the entire join token", address, caHash)
	}
	c, err := dial(ctx, address, &cryptotls.Config{
		NextProtos:       []string{ProtocolJoin},
		VerifyConnection: func(s cryptotls.ConnectionState) error { return verifyJoin(s, caHash) },
	})
	if err != nil {
		return nil, fmt.Errorf("join %s: %w", address, err)
	}
	return c, nil
}

// verifyJoin accepts a chain that ends with the authority of the given hash.
func verifyJoin(s cryptotls.ConnectionState, hash string) error {
	chain := s.PeerCertificates
	if len(chain) == 0 {
		return errNoCertificate
	}
	ca := chain[len(chain)-1]
	if len(chain) == 1 || !strings.EqualFold(caHash(ca), hash) {
		return fmt.Errorf("%w than the cluster that created the join token", ErrOtherCluster)
	}
	_, err := verifyNode(chain, ca, x509.ExtKeyUsageServerAuth)
	return err
}

// dial connects, does the handshake, and waits for the greeting.
func dial(ctx context.Context, address string, config *cryptotls.Config) (*cryptotls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialMax)
	defer cancel()
	// A node that lost its power sends nothing. Three failed probes close the connection.
	dialer := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{
		Enable: true, Idle: 5 * time.Second, Interval: 5 * time.Second, Count: 3,
	}}
	raw, err := sockets.Of(ctx).Dial(ctx, &dialer, "tcp", address)
	if err != nil {
		return nil, err
	}
	config.MinVersion = cryptotls.VersionTLS13
	config.InsecureSkipVerify = true // addresses change; VerifyConnection checks the identity instead
	c := cryptotls.Client(&bulkConn{Conn: raw}, config)
	if err := greeted(ctx, c, config.NextProtos[0]); err != nil {
		_ = raw.Close() // c.Close could block while it sends an alert
		if ctx.Err() != nil {
			err = errors.Join(context.Cause(ctx), err)
		}
		return nil, err
	}
	return c, nil
}

// greeted does the handshake and reads the greeting.
func greeted(ctx context.Context, c *cryptotls.Conn, protocol string) error {
	if err := c.HandshakeContext(ctx); err != nil {
		return explainRefusal(err, protocol)
	}
	if got := c.ConnectionState().NegotiatedProtocol; got != protocol {
		return fmt.Errorf("the server does not support %s; %w", protocol, ErrProtocol)
	}
	if protocol == protocolWho {
		return nil
	}
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	err := readGreeting(c)
	if !stop() {
		return errors.Join(err, ctx.Err())
	}
	return explainRefusal(err, protocol)
}

// readGreeting reads what peerConn.greet sent. It returns [ErrRefused] with the reason if the node was not admitted.
func readGreeting(c net.Conn) error {
	var n [1]byte
	if _, err := io.ReadFull(c, n[:]); err != nil {
		return fmt.Errorf("wait for greeting: %w", err)
	}
	if n[0] == 0 {
		return nil
	}
	reason := make([]byte, n[0])
	if _, err := io.ReadFull(c, reason); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return refusedFor(string(reason))
}

// explainRefusal translates a TLS alert of the other side into an error with the cause.
func explainRefusal(err error, protocol string) error {
	if errors.As(err, new(cryptotls.RecordHeaderError)) {
		return fmt.Errorf("the server does not use TLS; %w: %w", ErrProtocol, err)
	}
	var op *net.OpError
	if !errors.As(err, &op) || op.Op != "remote error" {
		return err
	}
	words := op.Err.Error() // crypto/tls does not export the type of the alert
	switch {
	case strings.Contains(words, "no application protocol"):
		return fmt.Errorf("the server does not support %s; %w: %w", protocol, ErrProtocol, err)
	case strings.Contains(words, "internal error"): // the alert for errNoCluster
		return fmt.Errorf("%w: %w: %w", ErrRefused, ErrNoCluster, err)
	}
	return fmt.Errorf("%w: %w", ErrRefused, err)
}
