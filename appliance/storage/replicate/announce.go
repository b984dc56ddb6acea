package replicate

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

const (
	// announceMax is how many fetched blobs may be unrecorded. At this number, fetching waits.
	announceMax = 1024
	// announceLinger is how long a fetched blob waits for others, so that they share an entry of the log. A blob that a
	// client or a push waits for is recorded at once.
	announceLinger = 250 * time.Millisecond
	// announceAgain is the pause after a failed attempt to record blobs.
	announceAgain = time.Second
)

// unrecordedBlobs are blobs that are on the disk and pinned, but not yet recorded in the metadata.
type unrecordedBlobs struct {
	some signal        // there is an unrecorded blob
	now  signal        // there is an urgent one
	room chan struct{} // limits the number of blobs to announceMax

	mu      sync.Mutex
	pending map[digest.Digest]*blobstore.Pin
}

func (b *unrecordedBlobs) init() {
	b.some, b.now = newSignal(), newSignal()
	b.room = make(chan struct{}, announceMax)
	b.pending = make(map[digest.Digest]*blobstore.Pin)
}

// add takes ownership of pin. It waits while too many blobs are unrecorded. If ctx ends first, the blob stays
// unrecorded, and the next start of the node finds it.
func (b *unrecordedBlobs) add(ctx context.Context, d digest.Digest, pin *blobstore.Pin, urgent bool) {
	select {
	case b.room <- struct{}{}:
	case <-ctx.Done():
		pin.Release()
		return
	}
	b.mu.Lock()
	old := b.pending[d]
	b.pending[d] = pin
	b.mu.Unlock()
	if old != nil {
		old.Release()
		<-b.room
	}
	b.some.set()
	if urgent {
		b.now.set()
	}
}

// take returns all pending blobs, and removes them from the list.
func (b *unrecordedBlobs) take() map[digest.Digest]*blobstore.Pin {
	b.mu.Lock()
	defer b.mu.Unlock()
	batch := b.pending
	b.pending = make(map[digest.Digest]*blobstore.Pin)
	return batch
}

// announceLoop records fetched blobs in the metadata until ctx ends.
func (r *Replicator) announceLoop(ctx context.Context) {
	a := &r.announced
	for {
		select {
		case <-ctx.Done():
			return // the process ends, and all pins with it
		case <-a.some:
		}
		linger := time.NewTimer(announceLinger)
		select {
		case <-a.now:
		case <-linger.C:
		case <-ctx.Done():
		}
		linger.Stop()
		batch := a.take()
		for tries, err := 0, r.record(ctx, batch); err != nil; tries, err = tries+1, r.record(ctx, batch) {
			if tries == 0 { // log only once, because this can go on for as long as there is no leader
				r.log.WarnContext(ctx, "fetched blobs not recorded yet", "blobs", len(batch), "err", err)
			}
			if !pause(ctx, announceAgain) {
				return
			}
		}
		for range batch {
			<-a.room
		}
	}
}

// record makes this node a holder of the blobs in batch, and releases their pins.
func (r *Replicator) record(ctx context.Context, batch map[digest.Digest]*blobstore.Pin) error {
	var ds []digest.Digest
	self := r.cfg.Self()
	for d := range batch {
		if held, err := r.cfg.Meta.HeldBy(self, d); err != nil {
			return err
		} else if !held {
			ds = append(ds, d)
		}
	}
	var unknown *meta.UnknownError
	if len(ds) > 0 {
		err := r.cfg.Meta.AddHolder(ctx, self, ds)
		if err != nil && !errors.As(err, &unknown) && !errors.Is(err, meta.ErrNode) {
			return err
		}
	}
	for d, pin := range batch {
		pin.Release()
		r.scans.arrived(d)
	}
	if unknown != nil {
		for _, d := range unknown.Digests {
			_ = r.unlink(ctx, d) // the blob was collected while it was fetched
		}
	}
	return nil
}

// unlink removes the file of d, unless the metadata says that this node holds d. It logs each error that it returns,
// except [blobstore.ErrPinned].
func (r *Replicator) unlink(ctx context.Context, d digest.Digest) error {
	_, err := r.cfg.Bytes.Remove(ctx, d, func() (bool, error) { return r.cfg.Meta.HeldBy(r.cfg.Self(), d) })
	if err != nil && !errors.Is(err, blobstore.ErrPinned) {
		r.log.WarnContext(ctx, "blob not removed", "digest", d, "err", err)
	}
	return err
}
