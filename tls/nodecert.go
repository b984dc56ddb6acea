package tls

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	cryptotls "crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// serverMax is the limit of package raft for the identity of a server.
const serverMax = 255

// A nodeCert is the certificate of this node for other nodes, and the authority to check theirs. It is immutable.
//
// No clock takes part in the trust between nodes. Every member has the key of the authority and can sign any date, so
// a date proves nothing. A node with a wrong clock stays a member, and learns the right time from the others (ADR 59).
type nodeCert struct {
	ca      *authority
	leaf    *cryptotls.Certificate // with the vouchers
	nodeKey string                 // the newest public key of this node
}

// issue gives this process a certificate under the present authority. The certificate and its key stay in memory.
func (p *Peers) issue() error {
	p.issuing.Lock()
	defer p.issuing.Unlock()
	return p.issueLocked(p.ring)
}

// issueLocked is issue with other node keys. The caller must hold p.issuing.
func (p *Peers) issueLocked(ring keyRing) error {
	ca, err := p.keeper.authority(p.cfg.Now())
	if err != nil {
		return err
	}
	features := []string{featureDedup}
	if p.members.Load().keysOnly {
		features = append(features, featureKeysOnly)
	}
	leaf, err := issueNodeCert(ca, nodeIdentity{p.cfg.Server, p.process}, features)
	if err != nil {
		return fmt.Errorf("issue certificate of %s: %w", p.cfg.Server, err)
	}
	vouchers, err := ring.vouchers(leaf.Leaf)
	if err != nil {
		return fmt.Errorf("issue certificate of %s: %w", p.cfg.Server, err)
	}
	leaf.Certificate = append(leaf.Certificate, vouchers...)
	public, err := publicNodeKey(ring.keys[0].key)
	if err != nil {
		return fmt.Errorf("issue certificate of %s: %w", p.cfg.Server, err)
	}
	p.ring = ring
	p.shown.Store(&nodeCert{ca, leaf, public})
	return nil
}

// renewed returns the certificate of this process, with the newest certificate of its authority. A joining node
// passes that certificate on to its clients. If the authority cannot be renewed, the former certificate stays in use.
func (p *Peers) renewed() *nodeCert {
	own := p.shown.Load()
	ca, err := p.keeper.authority(p.cfg.Now())
	if err != nil { // for example, the disk is full
		if _, ok := p.refusals.shouldLog("authority"); ok {
			p.cfg.Log.Warn("cannot renew certificate authority", "err", err)
		}
		return own
	}
	if ca == own.ca || !ca.key.Equal(own.ca.key) {
		return own
	}
	return &nodeCert{ca, own.leaf, own.nodeKey}
}

// issueNodeCert signs a certificate that names the server and its process. It is valid at any time, because a wrong
// clock must not separate the nodes.
func issueNodeCert(ca *authority, who nodeIdentity, features []string) (*cryptotls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	serial, err := serial()
	if err != nil {
		return nil, err
	}
	der, err := sign(&x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{CommonName: who.server, OrganizationalUnit: features},
		URIs:         []*url.URL{who.uri()},
		NotBefore:    time.Date(1960, time.January, 1, 0, 0, 0, 0, time.UTC),
		NotAfter:     time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC), // no end, by RFC 5280
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, ca.cert, &key.PublicKey, ca.key)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	return &cryptotls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, nil
}

// verifyNode checks that ca signed the first certificate of a chain for the given use, and returns the identity in it.
// It ignores all dates.
func verifyNode(chain []*x509.Certificate, ca *x509.Certificate, use x509.ExtKeyUsage) (nodeIdentity, error) {
	switch {
	case len(chain) == 0:
		return nodeIdentity{}, errNoCertificate
	case chain[0].CheckSignatureFrom(ca) != nil:
		return nodeIdentity{}, fmt.Errorf("the certificate is from the CA of %w", ErrOtherCluster)
	case !slices.Contains(chain[0].ExtKeyUsage, use):
		return nodeIdentity{}, errNoServer
	}
	return identityOf(chain[0])
}

// errNoServer is returned if the cluster's authority signed a certificate that is not for a node. The certificates for
// clients have this authority, too.
var errNoServer = errors.New("its certificate is not for a node")

// uriHost is the host in the URI that identifies a node.
const uriHost = "node"

// A nodeIdentity is the content of a node's certificate. The process is a random name that each process chooses at its
// start. It is empty in certificates of old versions.
type nodeIdentity struct{ server, process string }

func (i nodeIdentity) uri() *url.URL {
	u := &url.URL{Scheme: "skerry", Host: uriHost, Path: "/" + i.server}
	if i.process != "" {
		u.RawQuery = url.Values{"process": {i.process}}.Encode()
	}
	return u
}

// identityOf returns the identity in a certificate, or errNoServer if it is not the certificate of a node.
func identityOf(c *x509.Certificate) (nodeIdentity, error) {
	if len(c.URIs) != 1 || c.URIs[0].Scheme != "skerry" || c.URIs[0].Host != uriHost {
		return nodeIdentity{}, errNoServer
	}
	server, _ := strings.CutPrefix(c.URIs[0].Path, "/")
	if checkServer(server) != nil {
		return nodeIdentity{}, errNoServer
	}
	return nodeIdentity{server, c.URIs[0].Query().Get("process")}, nil
}

// checkServer returns an error if s cannot be the identity of a server. The identity appears in logs and headers.
func checkServer(s string) error {
	if s == "" || len(s) > serverMax || strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return fmt.Errorf("server %.300q: the name must have 1 to %d printable ASCII characters and no spaces", s, serverMax)
	}
	return nil
}
