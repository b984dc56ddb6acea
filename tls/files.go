package tls

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"

	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/tls/certfile"
)

const (
	typeKey  = "PRIVATE KEY"
	typeCert = "CERTIFICATE"
)

// unsaved explains the error of a write that is tried again. It returns nil for nil.
func unsaved(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; the certificate is in use, and is written as soon as the disk allows", err)
}

// writeFile writes b to path durably. After a crash there is either the old file or the new one.
func writeFile(path string, b []byte, mode fs.FileMode) error {
	return writeError(path, durable.WriteFile(path, b, mode))
}

// writeError adds path to the error of a write, which names only the temporary file. It returns nil for nil.
func writeError(path string, err error) error {
	if op := new(fs.PathError); err == nil || errors.As(err, &op) && op.Op == "open" {
		return err
	}
	return fmt.Errorf("write %s: %w", path, err)
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: typeKey, Bytes: der}), nil
}

// parseKey reads a key as encodeKey wrote it.
func parseKey(b []byte) (*ecdsa.PrivateKey, error) {
	block, _ := pem.Decode(b)
	if block == nil || block.Type != typeKey {
		return nil, errors.New("no PEM private key found")
	}
	k, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, err
	}
	key, ok := k.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("the key is a %T; an ECDSA key is required", k)
	}
	return key, nil
}

// parseCert reads the first certificate of a file.
func parseCert(b []byte) (*x509.Certificate, error) {
	certs, err := certfile.File{Name: "the file", Content: b}.Authorities()
	if err != nil {
		return nil, err
	}
	return certs[0], nil
}

// certsIn returns the intact certificates of a file in PEM, without anything else.
func certsIn(b []byte) []byte {
	certs, _ := certfile.File{Content: b}.Authorities() // the error means that there are none
	return certfile.PEM(certs...)
}
