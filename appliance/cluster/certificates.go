package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// Certificates returns the storage that all nodes share for the certificates of an ACME server. Its locks belong to the
// node with this ID.
func (c *Cluster) Certificates(node string) tls.Storage { return certificateStore{c.Meta, node} }

// certificateStore stores the certificates of an ACME server as secrets in the metadata. The packages tls and meta do
// not know each other; this type connects them.
type certificateStore struct {
	meta *meta.Store
	node string
}

// secretsACME is the prefix of the names of these secrets and of their locks.
const secretsACME = "acme/"

// Load implements tls.Storage.
func (c certificateStore) Load(_ context.Context, name string) ([]byte, error) {
	b, err := c.meta.Secret(secretsACME + name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return b, err
}

// Store implements tls.Storage.
func (c certificateStore) Store(ctx context.Context, name string, value []byte) error {
	return c.meta.PutSecret(ctx, secretsACME+name, value)
}

// Delete implements tls.Storage.
func (c certificateStore) Delete(ctx context.Context, name string) error {
	return ignoreError(meta.ErrNotFound, c.meta.DeleteSecret(ctx, secretsACME+name))
}

// List implements tls.Storage.
func (c certificateStore) List(_ context.Context, prefix string) ([]string, error) {
	names, err := c.meta.Secrets(secretsACME + prefix)
	for i := range names {
		names[i] = strings.TrimPrefix(names[i], secretsACME)
	}
	return names, err
}

// Lock implements tls.Storage.
func (c certificateStore) Lock(ctx context.Context, name string, d time.Duration) (bool, error) {
	err := c.meta.TakeLock(ctx, secretsACME+name, c.node, d)
	return err == nil, ignoreError(meta.ErrConflict, err)
}

// Unlock implements tls.Storage.
func (c certificateStore) Unlock(ctx context.Context, name string) error {
	return ignoreError(meta.ErrNotFound, c.meta.DropLock(ctx, secretsACME+name, c.node))
}

// ignoreError returns err, or nil if err is the expected one.
func ignoreError(expected, err error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}
