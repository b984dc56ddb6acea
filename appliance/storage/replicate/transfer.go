package replicate

import (
	"container/list"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// holdBack is how many bytes at the end of a blob readers get only after the digest was verified. So readers of wrong
// bytes see the blob end too early. A blob that is not longer than holdBack is never read unverified.
const holdBack = 64 << 10

// A transfer copies one blob to this node. Any number of readers can follow it.
type transfer struct {
	copies meta.BlobCopies // as of when it was queued
	from   *Upstream       // the only allowed source; nil if any node may be the source
	urgent atomic.Bool     // whether Config.Rate does not apply
	kept   atomic.Bool     // whether this node needs the blob even without readers
	hidden bool            // whether readers must wait for the verified blob; only the fetching goroutine uses it
	pool   slotPool        // in which it runs
	least  atomic.Int64    // the lowest urgency of all who want it, except pushes

	published chan struct{} // closed when the blob is published, or the attempt has failed
	awaited   chan struct{} // closed when least becomes 0

	pushed atomic.Pointer[time.Time] // when a push last wanted it; nil if none did

	relayed bool // whether the first bytes came from a relay; only the fetching goroutine uses it

	created    time.Time
	received   atomic.Int64 // bytes, including those that readers may not have yet
	advancedAt atomic.Int64 // when the last bytes came, as the time since created

	tail tailBuffer // only of a transfer from an upstream

	// Guarded by transferQueue.mu.
	bucket  int           // in which it waits
	element *list.Element // in the bucket; nil while it runs

	mu      sync.Mutex
	file    io.ReaderAt   // the bytes that have arrived; nil at first
	close   func() error  // closes file; the last user calls it
	users   int           // the readers and the fetching goroutine
	ready   int64         // how many bytes readers may have
	ended   bool          // whether nothing follows
	err     error         // why it ended early
	changed chan struct{} // closed when ready or ended changes
}

func newTransfer(c meta.BlobCopies, from *Upstream) *transfer {
	t := &transfer{copies: c, from: from, users: 1, awaited: make(chan struct{}), changed: make(chan struct{})}
	t.created = time.Now()
	t.published = make(chan struct{})
	t.least.Store(math.MaxInt64) // nobody wants it yet
	return t
}

// pushWaits is the default of [Config.Patience], which is how long a push waits for stalled copies. Since 2.3,
// containerd gives up on a request after 30 s without an answer, but repeats a request that was answered with 503.
const pushWaits = 20 * time.Second

// pushUrgency is the urgency of bytes for which a push waits.
const pushUrgency = 1

// wantedBy records that the transfer is wanted with class c. The caller must hold transferQueue.mu.
func (t *transfer) wantedBy(c priorityClass, from *Upstream) {
	if urgency := int64(c.urgency(from)); urgency < t.least.Load() {
		t.least.Store(urgency)
		if urgency == 0 {
			close(t.awaited)
		}
	}
	if c == classPush {
		now := time.Now()
		t.pushed.Store(&now)
	}
}

// urgency returns the lowest urgency of all who want the transfer. While a push may be waiting for it, this is at most
// pushUrgency.
func (t *transfer) urgency() int {
	least := int(t.least.Load())
	if at := t.pushed.Load(); at != nil && time.Since(*at) < pushWaits {
		return min(least, pushUrgency)
	}
	return least
}

// A transferKey identifies a transfer. A client that may have a blob only from one upstream must not get it from other
// sources.
type transferKey struct {
	digest digest.Digest
	from   string
}

// keyOf returns the key for a blob from an upstream, or from any node if from is nil.
func keyOf(d digest.Digest, from *Upstream) transferKey {
	if from == nil {
		return transferKey{digest: d}
	}
	return transferKey{d, from.Name}
}

// key returns the key of the transfer.
func (t *transfer) key() transferKey { return keyOf(t.copies.Digest, t.from) }

// begin sets the file with the received bytes.
func (t *transfer) begin(file io.ReaderAt, closeFile func() error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.file, t.close = file, closeFile
}

// advance records that the transfer has just received bytes, and now has size of them.
func (t *transfer) advance(size int64) {
	t.advancedAt.Store(int64(time.Since(t.created)))
	t.received.Store(size)
}

// advancedWithin reports whether the transfer has received bytes within the last d.
func (t *transfer) advancedWithin(d time.Duration) bool {
	return t.received.Load() > 0 && time.Since(t.created)-time.Duration(t.advancedAt.Load()) < d
}

// grow records how many bytes have arrived.
func (t *transfer) grow(n int64) {
	if !t.hidden {
		t.show(min(n, t.copies.Size-holdBack))
	}
}

// verified records that all bytes have arrived and match the digest.
func (t *transfer) verified() { t.show(t.copies.Size) }

// show lets readers have n bytes.
func (t *transfer) show(n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n > t.ready {
		t.ready = n
		t.wakeLocked()
	}
}

// wakeLocked wakes all waiting readers.
func (t *transfer) wakeLocked() {
	close(t.changed)
	t.changed = make(chan struct{})
}

// end records that nothing follows. Readers get the bytes that are ready, and then err.
func (t *transfer) end(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended, t.err = true, err
	t.wakeLocked()
}

// join adds a reader. The caller must hold transferQueue.mu, so that no reader joins a transfer that was removed.
func (t *transfer) join() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.users++
}

// leave removes a user of the transfer. The last one closes the file.
func (t *transfer) leave() {
	t.mu.Lock()
	t.users--
	last, closeFile := t.users == 0, t.close
	if last {
		t.close = nil
	}
	t.mu.Unlock()
	if last && closeFile != nil {
		_ = closeFile() // nothing was written through it
	}
}

// readers returns the number of readers.
func (t *transfer) readers() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.users - 1
}

// readAt reads the ready bytes at off. If there are none yet, it returns a channel that is closed when that may have
// changed.
func (t *transfer) readAt(p []byte, off int64) (n int, wait <-chan struct{}, err error) {
	t.mu.Lock()
	file := t.file
	ready := t.ready
	ended := t.ended
	changed := t.changed
	cause := t.err
	t.mu.Unlock()
	switch {
	case off >= t.copies.Size:
		return 0, nil, io.EOF
	case off < ready:
		// The caller is a user of the transfer, so the file is open.
		n, err = file.ReadAt(p[:min(int64(len(p)), ready-off)], off)
		if n == 0 && err != nil {
			return 0, nil, fmt.Errorf("%w: %w", errUnkept, err)
		}
		return n, nil, nil
	case ended && cause == nil:
		return 0, nil, io.ErrUnexpectedEOF
	case ended:
		return 0, nil, cause
	}
	return 0, changed, nil
}

// first returns a reader of the first n bytes. The caller must be a user of the transfer that has read them already.
func (t *transfer) first(n int64) io.Reader {
	t.mu.Lock()
	defer t.mu.Unlock()
	return io.NewSectionReader(t.file, 0, n) // if file is nil, n is 0
}

// arrived returns how many bytes readers may have.
func (t *transfer) arrived() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ready
}

// begun reports whether readers may have any bytes.
func (t *transfer) begun() bool { return t.arrived() > 0 }
