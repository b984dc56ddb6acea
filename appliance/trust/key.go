package trust

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"hash"

	"skerry.dev/skerry/appliance/plain"
)

// A key verifies signatures.
type key struct {
	crypto.PublicKey
	der  []byte // the key, or the certificate that has it
	name string // the owner, for messages
}

// parseKeys parses texts with one public key each, in PEM.
func parseKeys(all [][]byte) (keys []key, err error) {
	for _, text := range all {
		block, _ := pem.Decode(plain.PEM(text))
		if block == nil {
			return nil, errors.New("expected a public key in PEM, encoded in base64 if it is data")
		}
		k := key{der: block.Bytes}
		if block.Type == "RSA PUBLIC KEY" {
			k.PublicKey, err = x509.ParsePKCS1PublicKey(block.Bytes)
		} else {
			k.PublicKey, err = x509.ParsePKIXPublicKey(block.Bytes)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", block.Type, err)
		}
		switch k.PublicKey.(type) {
		case *ecdsa.PublicKey, *rsa.PublicKey, ed25519.PublicKey:
		default:
			return nil, fmt.Errorf("unsupported key %T; use a key for ECDSA, RSA or Ed25519", k.PublicKey)
		}
		k.name = fmt.Sprintf("key sha256:%x", sha256.Sum256(block.Bytes))
		keys = append(keys, k)
	}
	return keys, nil
}

// verifies reports whether value is a signature of message by the owner of the key. podman and cosign 3 differ in two
// cases, and both ways are accepted. For ECDSA, podman always uses SHA-256, and cosign a hash of the curve's size. For
// Ed25519, podman signs the message, and cosign its hash (Ed25519ph).
func (k key) verifies(message, value []byte) bool {
	sum := sha256.Sum256(message)
	switch public := k.PublicKey.(type) {
	case *ecdsa.PublicKey:
		long := sum[:]
		switch public.Curve {
		case elliptic.P384():
			long = hashed(sha512.New384(), message)
		case elliptic.P521():
			long = hashed(sha512.New(), message)
		}
		return ecdsa.VerifyASN1(public, sum[:], value) || ecdsa.VerifyASN1(public, long, value)
	case *rsa.PublicKey:
		return rsa.VerifyPKCS1v15(public, crypto.SHA256, sum[:], value) == nil
	case ed25519.PublicKey:
		prehashed := &ed25519.Options{Hash: crypto.SHA512}
		return ed25519.Verify(public, message, value) ||
			ed25519.VerifyWithOptions(public, hashed(sha512.New(), message), value, prehashed) == nil
	}
	return false
}

// Made reports whether signature is a signature of message by the owner of a public key. It accepts the formats of
// podman and cosign.
func Made(public crypto.PublicKey, message, signature []byte) bool {
	return key{PublicKey: public}.verifies(message, signature)
}

// hashed returns the hash of message.
func hashed(h hash.Hash, message []byte) []byte {
	_, _ = h.Write(message) // never fails
	return h.Sum(nil)
}
