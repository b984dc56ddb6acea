package replicate

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

const (
	// smallMax is the size up to which a blob is sent to the nodes that lack it. They fetch larger ones, with the limits
	// of a transfer.
	smallMax = 64 << 10
	// sendMax is how many bytes are sent at once.
	sendMax = 1 << 20
	// acceptMax is how many received blobs are written to the disk concurrently.
	acceptMax = 16
	// arrivedFor is how long a node remembers at least that another one has stored a blob. The copy is recorded sooner,
	// and then the metadata shows whether it is still there.
	arrivedFor = 2 * time.Second
)

// sendSmall sends the blobs whose sizes are known to n. It returns the other ones, and those that n did not store.
func (r *Replicator) sendSmall(ctx context.Context, n meta.Node, all hints) (rest []digest.Digest) {
	small := make(map[digest.Digest][]byte)
	for d, size := range all {
		b := make([]byte, size+1) // as Read wants it
		if size > 0 && r.cfg.Bytes.Read(ctx, d, size, b) == nil {
			small[d] = b[:size]
		} else {
			rest = append(rest, d)
		}
	}
	if len(small) == 0 {
		return rest
	}
	stored, err := r.cfg.Peers.SendBlobs(ctx, n, small)
	if err != nil { // the node then fetches the blobs
		r.log.DebugContext(ctx, "blobs not sent", "node", n.Name, "blobs", len(small), "err", err)
	}
	for _, d := range stored {
		delete(small, d)
	}
	for d := range small {
		rest = append(rest, d)
	}
	r.arrived.add(n.ID, stored)
	return rest
}

// Accept stores small blobs that another node sends; see [Peers.SendBlobs]. It returns those that are durable on this
// disk. This node keeps them pinned until it has recorded them, many with one entry of the log. After a crash, its next
// start records them.
func (r *Replicator) Accept(ctx context.Context, blobs map[digest.Digest][]byte) (stored []digest.Digest) {
	r.scans.clusterFormed()
	if !r.currentView().storesBlobs() {
		return nil
	}
	var mu sync.Mutex // guards stored
	var storing errgroup.Group
	storing.SetLimit(acceptMax)
	for d, b := range blobs {
		storing.Go(func() error {
			pin, err := r.accept(ctx, d, b)
			if err != nil {
				r.log.DebugContext(ctx, "sent blob not stored", "digest", d, "err", err)
				return nil
			}
			r.announced.add(ctx, d, pin, false)
			mu.Lock()
			defer mu.Unlock()
			stored = append(stored, d)
			return nil
		})
	}
	_ = storing.Wait() // never fails
	if ctx.Err() != nil {
		return nil // some may have lost their pins
	}
	return stored
}

// accept makes a blob durable, and pins it.
func (r *Replicator) accept(ctx context.Context, d digest.Digest, b []byte) (*blobstore.Pin, error) {
	if pin, err := r.pinIfPresent(ctx, meta.BlobCopies{Digest: d, Size: int64(len(b))}); err == nil {
		return pin, nil
	}
	u, err := r.cfg.Bytes.Create(scope, d.Algorithm(), int64(len(b)))
	if err != nil {
		return nil, err
	}
	defer func() { _ = u.Cancel() }() // has no effect after Commit
	if _, err := u.Write(b); err != nil {
		return nil, err
	}
	pin, err := u.Commit(ctx, d)
	if err == nil {
		r.metrics.fetched.Inc()
		r.metrics.fetchedBytes.Add(float64(len(b)))
	}
	return pin, err
}

// unrecordedCopies are blobs that other nodes have stored, but may not have recorded yet. They count as copies, because
// the nodes have them durably and keep them. So a push needs no entry of the log for its copies.
type unrecordedCopies struct {
	mu          sync.Mutex
	now, before map[digest.Digest][]meta.NodeID // before is at least as old as begun
	begun       time.Time                       // when now was empty
	more        chan struct{}                   // closed when the next copy is added
}

func (u *unrecordedCopies) init() { u.more = make(chan struct{}) }

// add records that node n has stored ds.
func (u *unrecordedCopies) add(n meta.NodeID, ds []digest.Digest) {
	if len(ds) == 0 {
		return // a waiting push would only repeat the send that has just failed
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if time.Since(u.begun) >= arrivedFor {
		u.before = u.now
		u.now = make(map[digest.Digest][]meta.NodeID)
		u.begun = time.Now()
	}
	for _, d := range ds {
		u.now[d] = append(u.now[d], n)
	}
	close(u.more)
	u.more = make(chan struct{})
}

// changed returns a channel that is closed when the next copy is added.
func (u *unrecordedCopies) changed() <-chan struct{} {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.more
}

// addToHolders adds the nodes that have stored the blobs to their holders.
func (u *unrecordedCopies) addToHolders(copies []meta.BlobCopies) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range copies {
		c := &copies[i]
		for _, n := range slices.Concat(u.now[c.Digest], u.before[c.Digest]) {
			*c = withHolder(*c, n)
		}
	}
}
