package replicate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// errLie is returned if the answer of a node cannot be the requested blob.
var errLie = errors.New("wrong bytes")

// stallBytes is the least number of bytes that a transfer from a node must receive within Config.Stall.
const stallBytes = 64 << 10

// A blobBody is a blob that another node or an upstream sends.
type blobBody struct {
	*stallReader
	node    meta.Node
	cancel  context.CancelFunc
	close   func() error
	unsized bool // whether the sender does not announce the length
	// turn waits until bytes may be read, and returns how many of n. If nil, all may be read at once.
	turn func(n int) (int, error)
}

// Read implements [io.Reader]. It waits until the limits of the link allow it; that time does not count as a stall.
func (b *blobBody) Read(p []byte) (int, error) {
	if b.turn != nil {
		n, err := b.turn(len(p))
		if err != nil {
			return 0, err
		}
		p = p[:n]
	}
	return b.stallReader.Read(p)
}

// Close implements [io.Closer].
func (b *blobBody) Close() error {
	b.cancel()
	return b.close()
}

// A blobResponse is the result of a request for a blob.
type blobResponse struct {
	body *blobBody
	node meta.Node
	err  error
}

// pausesMax times Config.Hedge is how long a node may pause in the middle of a blob if another node has the blob, too.
const pausesMax = 4

// ask opens the blob c at an offset, on the first of nodes that answers. If a node fails, or does not answer within
// Config.Hedge, ask tries the next one. It waits for at most two nodes at a time. tried is how many nodes were asked.
// The body ends with an error if it pauses for too long, which is a shorter time if nodes has others. urgency is called
// whenever a link decides whether bytes may come.
func (r *Replicator) ask(
	ctx context.Context, nodes []meta.Node, c meta.BlobCopies, offset int64, urgency func() int,
) (b *blobBody, tried int, err error) {
	answers := make(chan blobResponse, len(nodes)) // has room for all, so that late answers do not block
	cancels := make([]context.CancelFunc, 0, len(nodes))
	waiting := 0
	next := func() {
		one, cancel := context.WithCancel(ctx)
		cancels = append(cancels, cancel)
		n := nodes[tried]
		tried++
		waiting++
		// The goroutine ends with its request, which is canceled when another node has answered.
		go func() { answers <- r.askOne(one, cancel, n, c, offset, urgency) }()
	}
	defer func() {
		for i, cancel := range cancels {
			if b == nil || nodes[i].ID != b.node.ID {
				cancel()
			}
		}
		go drop(answers, waiting) // ends with the requests, which were canceled
	}()
	next()
	hedge := time.NewTimer(r.cfg.Hedge)
	defer hedge.Stop()
	var errs []error
	for {
		select {
		case <-ctx.Done():
			return nil, tried, ctx.Err()
		case <-hedge.C:
			if tried < len(nodes) && waiting < 2 {
				r.metrics.hedged.Inc()
				r.health.silences.note(nodes[tried-1].ID) // so that the next readers do not wait for this node
				next()
			}
		case a := <-answers:
			waiting--
			if a.err == nil {
				a.body.pause = r.pause(len(nodes))
				return a.body, tried, nil
			}
			errs = append(errs, a.err)
			if tried < len(nodes) {
				next()
				hedge.Reset(r.cfg.Hedge)
			} else if waiting == 0 {
				return nil, tried, errors.Join(errs...)
			}
		}
	}
}

// pause returns how long a body may pause if that many nodes have the blob.
func (r *Replicator) pause(nodes int) time.Duration {
	if nodes > 1 {
		return min(pausesMax*r.cfg.Hedge, r.cfg.Stall)
	}
	return r.cfg.Stall
}

// drop closes the bodies of n late answers.
func drop(answers <-chan blobResponse, n int) {
	for range n {
		if a := <-answers; a.err == nil {
			_ = a.body.Close() // nothing was read
		}
	}
}

// askOne requests a blob from one node.
func (r *Replicator) askOne(
	ctx context.Context, cancel context.CancelFunc, n meta.Node, c meta.BlobCopies, offset int64, urgency func() int,
) blobResponse {
	late := time.AfterFunc(r.cfg.Stall, cancel)
	raw, size, err := r.cfg.Peers.Blob(ctx, n, c.Digest, offset, urgency())
	silent := !late.Stop()
	if err == nil && size != c.Size {
		err = errors.Join(fmt.Errorf("%d bytes instead of %d: %w", size, c.Size, errLie), raw.Close())
		r.recordCorruptSender(ctx, n, c.Digest, err)
	}
	if err != nil {
		// A canceled request is not the fault of the node, and neither is a missing blob.
		if silent || ctx.Err() == nil && !errors.Is(err, blobstore.ErrNotFound) && putOff(err) == 0 {
			r.health.fails.note(n.ID)
		}
		cancel()
		err = fmt.Errorf("fetch from %s: %w", n.Name, err)
		if errors.Is(err, blobstore.ErrNotFound) && !slices.Contains(c.Holders, n.ID) {
			err = errors.New(err.Error()) // hides ErrNotFound, because this node was never recorded as a holder
		}
		return blobResponse{node: n, err: err}
	}
	b := &blobBody{stallReader: r.guard(raw, cancel, c.Size-offset), node: n, cancel: cancel, close: raw.Close}
	b.pace(ctx, urgency, peerTurnMax)
	return blobResponse{node: n, body: b}
}

// recordCorruptSender records that n sent wrong bytes for d. It also sends n a hint about d, which makes n check its
// copy.
func (r *Replicator) recordCorruptSender(ctx context.Context, n meta.Node, d digest.Digest, err error) {
	r.health.reportCorrupt(n.ID, d)
	r.outbox.put(n.ID, d, 0)
	r.metrics.lies.Inc()
	r.log.ErrorContext(ctx, "node sent wrong bytes", "node", n.Name, "digest", d, "err", err)
}

// A stallReader cancels its request if there is no progress. It returns an error if it gets more bytes than
// announced.
type stallReader struct {
	from   io.Reader
	cancel context.CancelFunc
	stall  time.Duration // the limit for receiving stallBytes
	pause  time.Duration // the limit for receiving anything
	left   int64         // how many bytes may follow

	timer *time.Timer   // nil for an upstream, which has no least speed (I19)
	spent time.Duration // the time spent waiting for the current stallBytes
	since int64         // how many of them have come
}

// guard returns a stallReader for n bytes.
func (r *Replicator) guard(from io.Reader, cancel context.CancelFunc, n int64) *stallReader {
	g := &stallReader{from: from, cancel: cancel, stall: r.cfg.Stall, pause: r.cfg.Stall, left: n}
	g.timer = time.AfterFunc(g.stall, cancel)
	g.timer.Stop()
	return g
}

// Read implements [io.Reader].
func (r *stallReader) Read(p []byte) (n int, err error) {
	if r.timer == nil {
		n, err = r.from.Read(p)
	} else {
		n, err = r.readInTime(p)
	}
	if r.left -= int64(n); r.left < 0 {
		return n, fmt.Errorf("more bytes than announced: %w", errLie)
	}
	return n, err
}

// readInTime counts only its own time, so that a slow reader does not look like a slow source.
func (r *stallReader) readInTime(p []byte) (int, error) {
	begun := time.Now()
	r.timer.Reset(max(min(r.stall-r.spent, r.pause), 1))
	n, err := r.from.Read(p)
	r.timer.Stop()
	r.spent += time.Since(begun)
	if r.since += int64(n); r.since >= stallBytes {
		r.spent, r.since = 0, 0
	}
	return n, err
}
