package bundle

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/trust"
)

// These suffixes are appended to the name of a file for its signature and for the signer's certificate. Signatures have
// the format of cosign sign-blob, in base64. Ed25519 signs the file itself, and other algorithms sign its SHA-256.
const signatureSuffix, certificateSuffix = ".sig", ".pem"

// NewKey generates a signing key, and returns the private key and the public key in PEM.
func NewKey() (private, public []byte, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	open, err := x509.MarshalPKIXPublicKey(key.Public())
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}),
		pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: open}), err
}

// ParseKey parses an ECDSA, Ed25519 or RSA private key in PEM.
func ParseKey(text []byte) (crypto.Signer, error) {
	for block, rest := pem.Decode(plain.PEM(text)); block != nil; block, rest = pem.Decode(rest) {
		switch block.Type {
		case "EC PARAMETERS": // openssl writes them before the key
			continue
		case "EC PRIVATE KEY":
			return x509.ParseECPrivateKey(block.Bytes)
		case "RSA PRIVATE KEY":
			return x509.ParsePKCS1PrivateKey(block.Bytes)
		case "PRIVATE KEY":
			key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
			if err != nil {
				return nil, err
			}
			if signer, is := key.(crypto.Signer); is {
				return signer, nil
			}
			return nil, fmt.Errorf("the key is a %T: expected one of ECDSA, Ed25519 or RSA", key)
		case "PUBLIC KEY":
			return nil, errors.New("this is a public key, but signing needs the private key")
		}
		return nil, fmt.Errorf("the file has an %s: expected an unencrypted PRIVATE KEY, as skerry bundle key writes it",
			block.Type)
	}
	return nil, errors.New("the file has no PEM data")
}

// A Certified is a key with a certificate. The certificate is written next to each signature of the key.
type Certified struct {
	crypto.Signer
	chain []byte // PEM
}

// Certify combines a key with its certificate chain in PEM. The chain must begin with the key's certificate, followed
// by any intermediate certificates.
func Certify(key crypto.Signer, chain []byte) (Certified, error) {
	all, err := parseChain(chain)
	if err != nil {
		return Certified{}, err
	}
	if public, is := key.Public().(interface{ Equal(crypto.PublicKey) bool }); !is || !public.Equal(all[0].PublicKey) {
		return Certified{}, errors.New("the first certificate belongs to another key")
	}
	return Certified{key, chain}, nil
}

func parseChain(text []byte) (all []*x509.Certificate, err error) {
	for block, rest := pem.Decode(plain.PEM(text)); block != nil; block, rest = pem.Decode(rest) {
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", block.Type, err)
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, errors.New("the file has no certificate")
	}
	return all, nil
}

// Keys holds the public keys of trusted signers, and the trusted certificate authorities as [*x509.Certificate].
type Keys []crypto.PublicKey

// ParseKeys parses a sequence of public keys and CA certificates in PEM.
func ParseKeys(text []byte) (keys Keys, err error) {
	for block, rest := pem.Decode(plain.PEM(text)); block != nil; block, rest = pem.Decode(rest) {
		var key any
		switch block.Type {
		case "PUBLIC KEY":
			key, err = x509.ParsePKIXPublicKey(block.Bytes)
		case "CERTIFICATE":
			key, err = x509.ParseCertificate(block.Bytes)
		default:
			err = fmt.Errorf("the file has a %s: expected the public key of the signer or the certificate of a CA", block.Type)
		}
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, errors.New("the file has no public key")
	}
	return keys, nil
}

// sign returns the content of the signature file for text.
func sign(key crypto.Signer, text []byte) ([]byte, error) {
	message, with := text, crypto.Hash(0)
	if _, is := key.Public().(ed25519.PublicKey); !is {
		sum := sha256.Sum256(text)
		message, with = sum[:], crypto.SHA256
	}
	signature, err := key.Sign(rand.Reader, message, with)
	return []byte(base64.StdEncoding.EncodeToString(signature) + "\n"), err
}

// ErrSignature is returned if a file has no valid signature from a trusted key.
var ErrSignature = errors.New("no signature from a trusted key")

// proofBytesMax is the size of the largest file with a signature or with certificates.
const proofBytesMax = 1 << 20

// check verifies text, the content of a file, against the signature next to the file. If k is empty, it returns nil.
func (k Keys) check(dir, name string, text []byte) error {
	if len(k) == 0 {
		return nil
	}
	file := filepath.Join(dir, name)
	encoded, err := plain.ReadBytes(file+signatureSuffix, proofBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w: there is no %s", file, ErrSignature, name+signatureSuffix)
	}
	if err != nil {
		return err
	}
	signature, err := base64.StdEncoding.DecodeString(plain.Secret(encoded))
	if err != nil {
		return fmt.Errorf("%s: %w: %w", file, ErrSignature, err)
	}
	untrusted := ErrSignature
	for _, key := range k {
		if authority, is := key.(*x509.Certificate); is {
			if key, err = certified(authority, file+certificateSuffix); err != nil {
				untrusted = fmt.Errorf("%w: %w", ErrSignature, err)
				continue
			}
		}
		if trust.Made(key, text, signature) {
			return nil
		}
	}
	return fmt.Errorf("%s: %w", file, untrusted)
}

// certified returns the public key of the certificate in file, if the authority has issued the certificate for code
// signing and it is valid now.
func certified(authority *x509.Certificate, file string) (crypto.PublicKey, error) {
	text, err := plain.ReadBytes(file, proofBytesMax)
	if err != nil {
		return nil, err
	}
	chain, err := parseChain(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	q := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning},
	}
	q.Roots.AddCert(authority)
	for _, c := range chain[1:] {
		q.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(q); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return chain[0].PublicKey, nil
}
