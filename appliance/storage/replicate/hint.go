package replicate

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

const (
	// hintsMax is how many hints may wait to be sent, and how many received ones may wait to be processed. Barriers and
	// scans take care of the rest.
	hintsMax = 4096
	// hintBatch is how many digests one hint has.
	hintBatch = 512
	// hintTimeout is how long a node may take to accept a hint.
	hintTimeout = 5 * time.Second
	// hintPatience is how long a received hint waits until the metadata here knows the blob. A hint may arrive before the
	// log entry.
	hintPatience = 10 * time.Second
)

// ErrBusy is returned if too many hints are waiting already.
var ErrBusy = errors.New("too many hints at once")

// hintOutbox has the hints for other nodes. Each node gets one hint at a time.
type hintOutbox struct {
	wake signal

	mu      sync.Mutex
	linked  map[digest.Digest]bool // blobs that clients have pushed here
	pending map[meta.NodeID]hints
	sending map[meta.NodeID]hints // what is being sent
	size    int                   // the number of digests in pending
}

// hints are blobs that a node should have, with their sizes if their bytes go along, or else 0.
type hints map[digest.Digest]int64

func (o *hintOutbox) init() {
	o.wake = newSignal()
	o.linked = make(map[digest.Digest]bool)
	o.pending = make(map[meta.NodeID]hints)
	o.sending = make(map[meta.NodeID]hints)
}

// put queues a hint about d for node. If size is not 0, the hint brings the blob, which must be on this disk.
func (o *hintOutbox) put(node meta.NodeID, d digest.Digest, size int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, waits := o.pending[node][d]
	if waits || o.size >= hintsMax || o.sending[node][d] > 0 {
		return
	}
	if o.pending[node] == nil {
		o.pending[node] = make(hints)
	}
	o.pending[node][d] = size
	o.size++
	o.wake.set()
}

// next returns the next hints, and their node. It returns none if all nodes with hints are busy.
func (o *hintOutbox) next() (node meta.NodeID, next hints) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for node, all := range o.pending {
		if o.sending[node] != nil {
			continue
		}
		next, room := make(hints), int64(sendMax)
		for d, size := range all {
			if len(next) < hintBatch && size <= room {
				next[d] = size
				room -= size
				delete(all, d)
			}
		}
		o.size -= len(next)
		if len(all) == 0 {
			delete(o.pending, node)
		}
		o.sending[node] = next
		return node, next
	}
	return 0, nil
}

// done records that node may get the next hints.
func (o *hintOutbox) done(node meta.NodeID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.sending, node)
	o.wake.set()
}

// takeLinked returns the blobs that clients have pushed, and removes them from the list.
func (o *hintOutbox) takeLinked() (ds []digest.Digest) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for d := range o.linked {
		ds = append(ds, d)
	}
	clear(o.linked)
	return ds
}

// Linked must be called when a client has pushed d to this node. The other nodes then fetch the missing copies while
// the client sends its next blob. Linked returns immediately.
func (r *Replicator) Linked(d digest.Digest) {
	if r.alone() {
		return
	}
	r.scans.clusterFormed()
	r.scans.took.Store(true)
	o := &r.outbox
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.linked) < hintsMax {
		o.linked[d] = true
		o.wake.set()
	}
}

// sendLoop sends hints until ctx ends.
func (r *Replicator) sendLoop(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		r.spread(ctx)
		for node, next := r.outbox.next(); len(next) > 0; node, next = r.outbox.next() {
			running.Go(func() { // ends after hintTimeout; sendLoop waits for it
				defer r.outbox.done(node)
				r.send(ctx, node, next)
			})
		}
		select {
		case <-ctx.Done():
			return
		case <-r.outbox.wake:
		}
	}
}

// spread sends hints about the blobs that clients have pushed.
func (r *Replicator) spread(ctx context.Context) {
	ds := r.outbox.takeLinked()
	if len(ds) == 0 {
		return
	}
	copies, err := r.cfg.Meta.Copies(ds...)
	if err != nil {
		r.log.WarnContext(ctx, "copies not requested yet", "blobs", len(ds), "err", err)
		return
	}
	v := r.currentView()
	for _, c := range copies {
		if r.enoughUnderway(v, c) {
			continue
		}
		nodes := r.lackingNearFirst(v, c, r.health.slow)
		if len(nodes) == 0 {
			nodes = v.lacking(c, r.health.failed)
		}
		r.hint(c, nodes) // a later scan moves copies to where they belong
	}
}

// hint asks nodes to fetch c, or sends them c if it is small. If this node is among them, it queues a transfer.
func (r *Replicator) hint(c meta.BlobCopies, nodes []meta.NodeID) {
	size := int64(0)
	if c.Size <= smallMax && slices.Contains(c.Holders, r.cfg.Self()) {
		size = c.Size
	}
	for _, id := range nodes {
		if id == r.cfg.Self() {
			r.transfers.want(c, classPush)
		} else {
			r.outbox.put(id, c.Digest, size)
		}
	}
}

// send sends hints to one node.
func (r *Replicator) send(ctx context.Context, id meta.NodeID, next hints) {
	for _, n := range r.cfg.Meta.Nodes() {
		if n.ID != id || n.Gone() {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, hintTimeout)
		defer cancel()
		ds := r.sendSmall(ctx, n, next)
		if len(ds) == 0 {
			return
		}
		if err := r.cfg.Peers.RequestFetch(ctx, n, ds); err != nil && !errors.Is(err, context.Canceled) {
			r.health.fails.note(id) // so that barriers ask another node
			r.log.DebugContext(ctx, "hint not sent", "node", n.Name, "blobs", len(ds), "err", err)
		}
	}
}

// hintInbox has the hints from other nodes.
type hintInbox struct {
	wake signal

	mu      sync.Mutex
	pending map[digest.Digest]time.Time // when the hint expires
}

func (i *hintInbox) init() {
	i.wake = newSignal()
	i.pending = make(map[digest.Digest]time.Time)
}

// Hint must be called when another node asks this one to fetch blobs, see [Peers.RequestFetch]. Missing blobs are
// fetched at once. For blobs that this node has, [Config.Doubted] is called. Hint returns immediately, with [ErrBusy]
// if too many hints are waiting.
func (r *Replicator) Hint(ds []digest.Digest) error {
	r.scans.clusterFormed()
	i := &r.inbox
	i.mu.Lock()
	defer i.mu.Unlock()
	until := time.Now().Add(hintPatience)
	for _, d := range ds {
		if len(i.pending) >= hintsMax {
			return ErrBusy
		}
		i.pending[d] = until
	}
	i.wake.set()
	return nil
}

// receiveLoop turns received hints into transfers until ctx ends.
func (r *Replicator) receiveLoop(ctx context.Context) {
	for {
		changed := r.cfg.Meta.Changed()
		if !r.processHints(ctx) {
			changed = nil // no hint waits for a change of the metadata
		}
		select {
		case <-ctx.Done():
			return
		case <-r.inbox.wake:
		case <-changed:
		}
	}
}

// processHints queues transfers for the blobs that the metadata knows. It reports whether there are hints about unknown
// blobs. It also removes expired hints.
func (r *Replicator) processHints(ctx context.Context) (left bool) {
	i := &r.inbox
	i.mu.Lock()
	ds := make([]digest.Digest, 0, len(i.pending))
	for d, until := range i.pending {
		if time.Now().After(until) {
			delete(i.pending, d)
			continue
		}
		ds = append(ds, d)
	}
	i.mu.Unlock()
	if len(ds) == 0 {
		return false
	}
	copies, err := r.cfg.Meta.Copies(ds...)
	if err != nil {
		r.log.WarnContext(ctx, "hints not processed", "blobs", len(ds), "err", err)
		return true
	}
	v := r.currentView()
	for _, c := range copies {
		switch {
		case slices.Contains(c.Holders, v.self):
			r.cfg.Doubted(ctx, c.Digest)
		case v.canStore(c):
			r.transfers.want(c, classPush)
		}
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, c := range copies {
		delete(i.pending, c.Digest)
	}
	return len(i.pending) > 0
}
