package storage

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// ErrNotLocked is the error if a node does not answer whether it needs a blob. Blobs in a bucket are not removed then.
var ErrNotLocked = errors.New("blobs in a bucket are removed only while all nodes respond, " +
	"because a node may be pushing them; remove a lost node with skerry cluster remove")

// lockMax limits how long the other nodes may take to lock a blob.
const lockMax = 5 * time.Second

// lockElsewhere is an [object.Locker]. It locks a blob on all other nodes, so that they do not link it. When it
// returns, this node has all earlier links in its metadata. It returns [blobstore.ErrPinned] if a node needs the blob,
// and [ErrNotLocked] if a node does not answer.
func (s *Store) lockElsewhere(
	ctx context.Context, d digest.Digest, longest time.Duration,
) (release func(), err error) {
	if s.Offline || len(s.Cluster.Others()) == 0 {
		return func() {}, nil
	}
	ask := func(ctx context.Context, limit, longest time.Duration) (needed bool, silent []meta.Node) {
		var pinned atomic.Bool
		silent = s.Cluster.Broadcast(ctx, limit, func(ctx context.Context, n meta.Node) error {
			err := s.Cluster.Client.LockBlob(ctx, cluster.PeerOf(n), d, longest)
			if errors.Is(err, blobstore.ErrPinned) {
				pinned.Store(true)
			}
			return err
		})
		return pinned.Load(), silent
	}
	release = func() { ask(context.WithoutCancel(ctx), cluster.CallMax, 0) } // otherwise the lock ends after longest
	needed, silent := ask(ctx, lockMax, longest)
	switch {
	case needed:
		err = blobstore.ErrPinned
	case len(silent) > 0:
		err = fmt.Errorf("%w: %v", ErrNotLocked, cluster.Names(silent))
	default:
		err = s.Cluster.Node.ReadIndex(ctx)
	}
	if err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// LockBlob locks a blob for another node that wants to remove it from the bucket. The lock ends after longest. If
// longest is 0, LockBlob unlocks the blob. It returns [blobstore.ErrPinned] if this node needs the blob.
func (s *Store) LockBlob(d digest.Digest, longest time.Duration) error {
	if s.Bucket == nil {
		return nil
	}
	if longest <= 0 {
		s.Bucket.Unlock(d)
		return nil
	}
	return s.Bucket.Lock(d, longest)
}
