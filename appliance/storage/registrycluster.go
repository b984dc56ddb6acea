package storage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/blobstore"
)

// registryCluster gives package registry access to the other nodes.
type registryCluster struct{ store *Store }

// RegistryCluster returns the other nodes as package registry needs them.
func (s *Store) RegistryCluster() registry.Cluster { return registryCluster{s} }

// Confirm implements [registry.Cluster].
func (c registryCluster) Confirm(ctx context.Context) error { return c.store.Cluster.Confirm(ctx) }

// ConfirmRead implements [registry.Cluster].
func (c registryCluster) ConfirmRead(ctx context.Context) (stale bool, err error) {
	return c.store.Cluster.ConfirmRead(ctx)
}

// Receiving implements [registry.Cluster].
func (c registryCluster) Receiving(u *blobstore.Upload, d digest.Digest, size int64) {
	if c.store.Copies != nil {
		c.store.Copies.Receiving(u, d, size)
	}
}

// Linked implements [registry.Cluster].
func (c registryCluster) Linked(d digest.Digest, _ int64) {
	if c.store.Copies != nil {
		c.store.Copies.Linked(d)
	}
}

// Unsettled implements [registry.Cluster].
func (c registryCluster) Unsettled(pin *blobstore.Pin, link func(context.Context) error) {
	c.store.Pending.Add(pin, link)
}

// Spread implements [registry.Cluster]. It does not call ReadIndex first, because put fails if this node lacks an
// entry.
func (c registryCluster) Spread(
	ctx context.Context, blobs []digest.Digest, limit time.Duration, put func() error,
) error {
	if c.store.Cluster.SingleNode() || c.store.Copies == nil {
		return put()
	}

	c.store.Cluster.RefreshJoining(ctx)
	degraded, err := c.store.Copies.Admit(ctx, blobs, limit, put)
	if copying, is := errors.AsType[*replicate.CopyingError](err); is {
		return &registry.CopyingError{Done: copying.Done, Total: copying.Total}
	}
	if errors.Is(err, replicate.ErrCopies) {
		return fmt.Errorf("%w: %w", registry.ErrCopies, err)
	}
	if degraded {
		c.store.Log.WarnContext(ctx, "push accepted with fewer copies than configured", "blobs", len(blobs))
	}
	return err
}

// Node implements [registry.Cluster].
func (c registryCluster) Node() string { return cluster.UploadNode(c.store.Cluster.Self()) }

// Forward implements [registry.Cluster].
func (c registryCluster) Forward(w http.ResponseWriter, r *http.Request, node string) error {
	return c.store.Cluster.Forward(w, r, node)
}
