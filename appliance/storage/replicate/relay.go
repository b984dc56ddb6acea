package replicate

import (
	"context"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

const (
	// relayMin is the size from which an upload is relayed. A smaller blob is copied quickly after its last byte, when
	// its digest shows where it belongs.
	relayMin = 32 << 20
	// relayLead is how many bytes a client may be ahead of the relay.
	relayLead = 8 << 20
	// relaysMax is how many uploads are relayed at once. Further ones start when there is room.
	relaysMax = 32
)

// A relay sends a large upload to a second node, the follower, while the upload arrives (ADR 177).
//
// The relay only gives the ordinary transfer a head start. The follower keeps the bytes as an unfinished upload. When
// the client commits the blob, the follower learns its digest. Its transfer then fetches the rest, verifies all bytes,
// and records the copy. So I1 does not depend on the relay, and each failure here costs only time.
//
// A client that is faster than the follower would wait for the difference at its manifest, where clients and proxies
// time out. The relay moves that wait into the upload:
//
//	the follower                          the client
//	is at most relayLead behind           is not slowed down
//	is further behind                     gets half of the follower's speed, so that the follower catches up
//	reads under sendsMin in sendsRest     is not slowed down, and the barrier asks another node
//	is far, see far.go                    continues with a nearer follower
//	is not required by the policy         is not slowed down
//
// A goroutine runs only while there are bytes to send; see relaysend.go.
type relay struct {
	r        *Replicator
	expected digest.Digest // "" if the client names the digest only at the end
	grown    signal        // wakes the sending goroutine
	advanced signal        // wakes the client

	mu       sync.Mutex // never held during requests
	size     int64      // bytes that have arrived
	sent     int64      // bytes that the connection to the follower has accepted
	allowed  int64      // the client waits while size is larger
	movedAt  time.Time  // when the follower last read sendsMin bytes, or had nothing to read
	follower follower
	running  bool // whether a goroutine sends
	ended    bool // whether nothing more is sent

	abort context.CancelFunc // makes the follower unfit; nil before the first one
	held  time.Duration      // how long the client has waited for this follower
	moved int64              // bytes that this follower has read

	unfit []meta.NodeID // nodes that cannot follow; owned by the sending goroutine
}

// A follower is a node that receives a relayed upload. The zero value means none.
type follower struct {
	node     meta.Node
	upload   string // the ID of the upload on that node
	required bool   // whether the policy rejects the push without another copy
}

// Receiving must be called before a client adds bytes to u. If u gets large, a second node receives it while it grows.
// d is the expected digest, or "". size is the size of u with these bytes, or -1 if it is unknown.
func (r *Replicator) Receiving(u *blobstore.Upload, d digest.Digest, size int64) {
	small := size >= 0 && size < relayMin
	if !small && !r.alone() {
		u.Observe(&relay{r: r, expected: d, grown: newSignal(), advanced: newSignal()})
	}
}

// Grown implements [blobstore.Observer].
func (l *relay) Grown(u *blobstore.Upload) {
	if u.Size() < relayMin {
		return
	}
	l.mu.Lock()
	if l.sent == l.size {
		l.movedAt = time.Now()
	}
	l.size = u.Size()
	if !l.running && !l.ended {
		l.startLocked(u)
	}
	l.mu.Unlock()
	l.grown.set()
	for delay := l.clientDelay(); delay > 0; delay = l.clientDelay() {
		begun := time.Now()
		select {
		case <-l.advanced:
		case <-time.After(min(delay, farAfter)):
		}
		l.heldBack(time.Since(begun))
	}
}

// startLocked starts the sending goroutine, if there is room for it.
func (l *relay) startLocked(u *blobstore.Upload) {
	file, err := u.Follow()
	if err != nil {
		return // the next write tries again
	}
	from := relaySource{file: file, id: u.ID(), algorithm: u.Algorithm()}
	l.running = l.r.relays.start(func(ctx context.Context) {
		defer file.Close()
		l.run(ctx, from)
	})
	if !l.running {
		_ = file.Close() // nothing was written
	}
	l.movedAt, l.allowed = time.Now(), max(l.allowed, l.size)
}

// clientDelay returns how long the client must wait at most for the follower to advance, or 0.
func (l *relay) clientDelay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size <= l.allowed {
		return 0
	}
	delay := sendsRest - time.Since(l.movedAt)
	if delay <= 0 || !l.running || !l.follower.required {
		l.allowed = l.size
		return 0
	}
	return delay
}

// advance records that the follower has read n more bytes, up to offset.
func (l *relay) advance(offset, n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if offset/sendsMin != (offset-n)/sendsMin {
		l.movedAt = time.Now()
	}
	l.moved += n
	l.sent = offset
	l.allowed = max(l.allowed+n/2, offset+relayLead)
	if l.size <= l.allowed {
		l.advanced.set()
	}
}

// Committed implements [blobstore.Observer]. It returns when the follower knows the digest, because the follower would
// otherwise fetch the blob from its first byte.
func (l *relay) Committed(ctx context.Context, d digest.Digest) {
	f, size := l.end()
	if f.upload == "" {
		return
	}
	if !l.r.currentView().underReplicated(l.r.copiesAfterPush(d, size)) {
		l.r.dismiss(f)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, nudgeEvery)
	defer cancel()
	if err := l.r.cfg.Peers.EndRelay(ctx, f.node, f.upload, d); err != nil {
		l.r.log.DebugContext(ctx, "relayed upload not handed over", "node", f.node.Name, "digest", d, "err", err)
		return
	}
	l.r.underway.note(fetchRequest{f.node.ID, d})
}

// Cancelled implements [blobstore.Observer].
func (l *relay) Cancelled() {
	f, _ := l.end()
	l.r.dismiss(f)
}

// end stops the sending. The caller becomes responsible for the follower's upload.
func (l *relay) end() (f follower, size int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, l.follower, l.ended = l.follower, follower{}, true
	l.grown.set()
	return f, l.size
}

// dismiss asks a follower in the background to delete its upload. If that fails, the upload is purged like any
// abandoned one.
func (r *Replicator) dismiss(f follower) {
	if f.upload != "" {
		r.relays.start(func(ctx context.Context) { _ = r.cfg.Peers.EndRelay(ctx, f.node, f.upload, "") })
	}
}

// copiesAfterPush returns the copies that d has once this node holds it.
func (r *Replicator) copiesAfterPush(d digest.Digest, size int64) meta.BlobCopies {
	c := meta.BlobCopies{Digest: d, Size: size}
	if known, err := r.cfg.Meta.Copies(d); err == nil && len(known) > 0 { // an error costs at most a needless copy
		c = known[0]
	}
	return withHolder(c, r.cfg.Self())
}
