package tls

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// ErrNodeKey is returned if a node does not have the key that the cluster has recorded for it.
var ErrNodeKey = errors.New("the node has another node key than the cluster has recorded")

// errNoNodeKey is returned with ErrOtherCluster for a server without a recorded key.
var errNoNodeKey = errors.New("no node key is recorded for it")

// featureKeysOnly marks the certificate of a node that requires node keys, and so may have another authority.
const featureKeysOnly = "keys-only"

// members says which nodes are accepted. It is immutable.
type members struct {
	keys     map[string]string // the public node keys, by server
	keysOnly bool              // a certificate of the authority is not enough
}

// SetNodeKeys sets the public keys of the members, by server; see [Peers.NodeKey]. If only is true, these keys alone
// identify the members, and SetNodeKeys closes the connections, in both directions, that no longer qualify. Otherwise
// the keys identify just those members that have begun a rotation without this node. The caller must not change keys
// afterwards.
func (p *Peers) SetNodeKeys(keys map[string]string, only bool) {
	p.members.Store(&members{keys, only})
	if !only {
		return
	}
	p.mu.Lock()
	open := slices.Collect(maps.Keys(p.dialed))
	for c := range p.live {
		if c.protocol != ProtocolJoin {
			open = append(open, c.secure)
		}
	}
	p.mu.Unlock()
	for _, c := range open {
		if p.verifyConn(c) != nil {
			_ = c.NetConn().Close() // c.Close could block while it sends an alert; the user of c closes it, too
		}
	}
}

// verifyMember returns the identity in the chain of another node, or an error if that node is not accepted.
func (p *Peers) verifyMember(chain []*x509.Certificate, use x509.ExtKeyUsage) (nodeIdentity, error) {
	m := p.members.Load()
	if len(chain) == 0 {
		return nodeIdentity{}, errNoCertificate
	}
	who, err := identityOf(chain[0])
	key, recorded := m.keys[who.server]
	byKey := m.keysOnly || slices.Contains(chain[0].Subject.OrganizationalUnit, featureKeysOnly)
	switch {
	case byKey && recorded && vouched(chain, key):
		return who, nil
	case !m.keysOnly:
		who, err = verifyNode(chain, p.shown.Load().ca.cert, use)
		if byKey && recorded && errors.Is(err, ErrOtherCluster) { // this node has missed too many rotations
			return nodeIdentity{}, ErrNodeKey
		}
		return who, err
	case recorded:
		return nodeIdentity{}, ErrNodeKey
	case err != nil:
		return nodeIdentity{}, fmt.Errorf("%w, and may be of %w", err, ErrOtherCluster)
	}
	return nodeIdentity{}, fmt.Errorf("%w, so it may be of %w", errNoNodeKey, ErrOtherCluster)
}

// verifyConn returns an error if node keys are required, and the other end of c lacks its key. For a new connection,
// the caller must first enter c into p.live or p.dialed. Otherwise c could miss a concurrent SetNodeKeys.
func (p *Peers) verifyConn(c *cryptotls.Conn) error {
	if !p.members.Load().keysOnly {
		return nil // the handshake has verified it
	}
	_, err := p.verifyMember(c.ConnectionState().PeerCertificates, x509.ExtKeyUsageClientAuth)
	return err
}

// A dialedConn is a connection that this node has opened to a member.
type dialedConn struct {
	*countingConn
	peers *Peers
}

// track lets SetNodeKeys close a new connection to a member. It closes c if it returns an error.
func (p *Peers) track(c *countingConn) (dialedConn, error) {
	d := dialedConn{c, p}
	p.mu.Lock()
	p.dialed[c.Conn] = struct{}{}
	p.mu.Unlock()
	if err := p.verifyConn(c.Conn); err != nil {
		_ = d.Close()
		return d, err
	}
	return d, nil
}

// Close implements net.Conn.
func (d dialedConn) Close() error {
	d.peers.mu.Lock()
	delete(d.peers.dialed, d.Conn)
	d.peers.mu.Unlock()
	return d.countingConn.Close()
}
