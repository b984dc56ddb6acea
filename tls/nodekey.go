package tls

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"slices"
)

// Each node has a key of its own, which is in no backup and on no other disk. The node shows that it has the key with
// a voucher: a certificate for the key of its TLS certificate, signed with the node key. Vouchers follow the TLS
// certificate in the chain.
//
// A node that replaces its key still shows vouchers of its former keys. So members that were down recognize it, and
// no two nodes have to change at the same moment (ADR 148).

// nodeKeysMax is the number of keys that a node keeps, including the former ones. A member that misses as many
// rotations after a compromise must join again.
const nodeKeysMax = 16

// labelHeader is the PEM header with the label of a node key.
const labelHeader = "Label"

// A nodeKey is a key of this node, with the label for which it was created.
type nodeKey struct {
	key   *ecdsa.PrivateKey
	label string
}

// A keyRing has the keys of this node, the newest first. It is never empty, and immutable.
type keyRing struct {
	keys       []nodeKey
	saved      bool  // the file has these keys
	unreadable error // why the file could not be read; it must not be overwritten then
}

// openKeyRing reads the keys of a node. Without a usable file, it returns a new key that is not saved.
func openKeyRing(path string) (ring keyRing, err error) {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		ring.unreadable = err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if key, err := parseKey(pem.EncodeToMemory(block)); err == nil { // the other nodes report a lost key
			ring.keys = append(ring.keys, nodeKey{key, block.Headers[labelHeader]})
		}
	}
	if ring.saved = len(ring.keys) > 0; ring.saved {
		return ring, nil
	}
	return ring.withNewKey("")
}

func (r keyRing) withNewKey(label string) (keyRing, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	r.keys = append([]nodeKey{{key, label}}, r.keys[:min(len(r.keys), nodeKeysMax-1)]...)
	r.saved = false
	return r, err
}

func (r keyRing) save(path string) error {
	if r.unreadable != nil {
		return r.unreadable
	}
	var text []byte
	for _, k := range r.keys {
		der, err := x509.MarshalPKCS8PrivateKey(k.key)
		if err != nil {
			return err
		}
		block := &pem.Block{Type: typeKey, Bytes: der}
		if k.label != "" {
			block.Headers = map[string]string{labelHeader: k.label}
		}
		text = append(text, pem.EncodeToMemory(block)...)
	}
	return writeFile(path, text, 0o600)
}

// vouchers returns one voucher of each key for a TLS certificate.
func (r keyRing) vouchers(leaf *x509.Certificate) (all [][]byte, err error) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: leaf.NotBefore, NotAfter: leaf.NotAfter}
	for _, k := range r.keys {
		der, err := x509.CreateCertificate(rand.Reader, template, template, leaf.PublicKey, k.key)
		if err != nil {
			return nil, err
		}
		all = append(all, der)
	}
	return all, nil
}

// NodeKey returns the public key of this node, for [Peers.SetNodeKeys] of all nodes. The key is durable when NodeKey
// returns. If label is not empty and no key was created for it yet, NodeKey first replaces the key.
func (p *Peers) NodeKey(label string) (public string, err error) {
	p.issuing.Lock()
	defer p.issuing.Unlock()
	ring := p.ring
	if label != "" && !slices.ContainsFunc(ring.keys, func(k nodeKey) bool { return k.label == label }) {
		if ring, err = ring.withNewKey(label); err != nil {
			return "", fmt.Errorf("create node key: %w", err)
		}
	}
	if !ring.saved {
		if err := ring.save(p.cfg.KeyFile); err != nil {
			return "", fmt.Errorf("save node key: %w", err)
		}
		ring.saved = true
		if err := p.issueLocked(ring); err != nil {
			return "", err
		}
	}
	return publicNodeKey(ring.keys[0].key)
}

// ShownNodeKey returns the public key that this node uses now. It reads only memory.
func (p *Peers) ShownNodeKey() string { return p.shown.Load().nodeKey }

func publicNodeKey(key *ecdsa.PrivateKey) (string, error) {
	der, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	return base64.StdEncoding.EncodeToString(der), err
}

// vouched reports whether the node key has signed the key of the first certificate of a chain.
func vouched(chain []*x509.Certificate, nodeKey string) bool {
	der, err := base64.StdEncoding.DecodeString(nodeKey)
	if err != nil {
		return false
	}
	public, err := x509.ParsePKIXPublicKey(der)
	if err != nil {
		return false
	}
	signer := &x509.Certificate{PublicKey: public}
	return slices.ContainsFunc(chain[1:min(len(chain), 1+nodeKeysMax)], func(v *x509.Certificate) bool {
		return bytes.Equal(v.RawSubjectPublicKeyInfo, chain[0].RawSubjectPublicKeyInfo) &&
			signer.CheckSignature(v.SignatureAlgorithm, v.RawTBSCertificate, v.Signature) == nil
	})
}
