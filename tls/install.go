package tls

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"skerry.dev/skerry/blobstore/durable"
)

// ErrAuthority is returned by [InstallAuthority] if the directory has another authority already.
var ErrAuthority = errors.New("another certificate authority exists")

// InstallAuthority writes certificate and key of a cluster's authority into dir. Both must come from
// [Peers.Authority]. The caller must do this before it opens anything in dir. The files are durable when
// InstallAuthority returns, and it may be called again.
//
// It returns [ErrAuthority] if dir has another authority. Clients of this node may trust that one, so the operator has
// to remove it.
func InstallAuthority(dir string, cert, key []byte) error {
	c, err := parseCert(cert)
	if err != nil {
		return fmt.Errorf("install authority: certificate: %w", err)
	}
	k, err := parseKey(key)
	if err != nil {
		return fmt.Errorf("install authority: key: %w", err)
	}
	if !c.IsCA || !k.PublicKey.Equal(c.PublicKey) {
		return errors.New("install authority: the certificate is not a CA certificate for this key")
	}
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("install authority: %w", err)
	}
	keyPath := filepath.Join(dir, caKeyFile)
	certPath := filepath.Join(dir, caCertFile)
	hasKey, err := sameKey(keyPath, k, func(b []byte) (any, error) {
		old, err := parseKey(b)
		if err != nil {
			return nil, err
		}
		return old.Public(), nil
	})
	if err != nil {
		return fmt.Errorf("install authority: %w", err)
	}
	_, err = sameKey(certPath, k, func(b []byte) (any, error) {
		old, err := parseCert(b)
		if err != nil {
			return nil, err
		}
		return old.PublicKey, nil
	})
	if err != nil {
		return fmt.Errorf("install authority: %w", err)
	}
	// The key is written first. After a crash in between, the next open creates the certificate.
	if !hasKey {
		if err := writeFile(keyPath, key, 0o600); err != nil {
			return fmt.Errorf("install authority: %w", err)
		}
	}
	if err := writeFile(certPath, cert, 0o644); err != nil {
		return fmt.Errorf("install authority: %w", err)
	}
	return nil
}

// sameKey reports whether the file at path exists. It returns ErrAuthority if the file has another key than k. The
// function public extracts the key from the file.
func sameKey(path string, k *ecdsa.PrivateKey, public func([]byte) (any, error)) (there bool, err error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if old, err := public(b); err != nil || !k.PublicKey.Equal(old) {
		return false, fmt.Errorf("%w in %s", ErrAuthority, path)
	}
	return true, nil
}
