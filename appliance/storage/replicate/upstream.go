package replicate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// An Upstream is another registry that has a blob.
type Upstream struct {
	// Name identifies the registry. Clients that may read a blob only from upstreams with one name share a transfer.
	Name string
	// Open opens the blob at an offset. size is the size of the whole blob, or negative if it is unknown. Then readers
	// must wait until the whole blob is verified. ctx also limits reading. The caller must close the body. The body may
	// implement [Paced], and the error may be a [*LaterError]. urgency is the lowest of all who want the blob.
	// Open and the body must end by themselves if the upstream is silent.
	Open func(ctx context.Context, offset int64, urgency int) (body io.ReadCloser, size int64, err error)
	// Range opens a part of the blob for a client. It fails if the upstream does not support ranges. It may be nil.
	Range func(ctx context.Context, offset, length int64) (io.ReadCloser, error)
	// Delta returns a shorter way to the blob, or nil if there is none. The only error is a [*LaterError]. If that way
	// fails, the transfer continues with Open. Delta may be nil.
	Delta func(ctx context.Context, urgency int) (Delta, error)
	// OfTheLine reports whether a failure says nothing about a delta. The transfer then ends, and the next one continues
	// the delta. It may be nil.
	OfTheLine func(error) bool
	// Retry returns the rule for one download. If it is nil, a download continues only after progress.
	Retry func() Retry
	// Kept records that this node holds the blob durably, and where the blob came from. The blob is pinned until Kept
	// returns.
	Kept func(ctx context.Context) error
	// Unkept is called if the transfer ends because this disk is full or has failed. It may be nil.
	Unkept func()
	// Recorded reports whether the metadata has that record already. Then a copy on this disk is used.
	Recorded func() bool
	// Failing reports whether the upstream must not be asked now, or has an outage. It may be nil.
	Failing func() bool
	// Urgency is 0 if a client waits for the blob, and higher for less urgent transfers.
	Urgency int
	// OfJob means that the caller limits how many such transfers run. They do not count against those of clients.
	OfJob bool
	// Joined is called when a client that is no job follows the transfer. It may be nil, and must not block.
	Joined func()
	// Retried means that the caller asks again later, so that the transfer may end if the blob may not come yet.
	Retried bool
}

// A Retry decides whether a download from an upstream continues.
type Retry interface {
	// Resume pauses and returns true if the blob must be opened again after a request that has gained so many bytes.
	Resume(ctx context.Context, gained int64, err error) bool
}

// A Paced body limits when and how fast it may be read.
type Paced interface {
	// Allow returns how many of n bytes may be read now. If none may be read, it returns when to ask again.
	Allow(n, urgency int) (allowed int, wait time.Duration)
}

// A LaterError means that a healthy upstream or node must not be asked for some time.
type LaterError struct{ After time.Duration }

// Error implements error.
func (e *LaterError) Error() string {
	return fmt.Sprintf("not to be fetched for %v", e.After.Round(time.Second))
}

// upstreamSoon is the time without an answer after which another transfer may run instead of this one.
const upstreamSoon = 10 * time.Second

// OpenFrom opens a blob for a client that may read it only from one upstream, even if this registry has it from
// elsewhere. The blob is kept here, even if the client goes away. Until it is complete, all such clients share one
// transfer.
func (s *Store) OpenFrom(ctx context.Context, b meta.Blob, from *Upstream) (io.ReadSeekCloser, error) {
	return s.r.openAway(ctx, unheld(b), from, 0)
}

// AwaitPublished waits until the blob that f has read to its end is on the disk or in the bucket, or until that has
// failed. For a large blob, this takes long after the last byte. f is from [Store.OpenFrom], and may be closed.
func AwaitPublished(ctx context.Context, f io.Reader) error {
	if r, is := f.(*transferReader); is && r.other == nil {
		return wait.Closed(ctx, r.tr.published)
	}
	return nil
}

// Fetch queues the transfer of a blob from an upstream, with the lowest urgency.
func (r *Replicator) Fetch(b meta.Blob, from *Upstream) {
	if v := r.currentView(); v.canStore(unheld(b)) {
		r.transfers.wantFrom(unheld(b), from, classMove)
	}
}

// refetchFromUpstreams fetches lost blobs from the upstreams that they came from, if these are known.
func (r *Replicator) refetchFromUpstreams(ctx context.Context, ds ...digest.Digest) error {
	copies, err := r.cfg.Meta.Copies(ds...)
	if err != nil {
		return fmt.Errorf("fetch lost blobs again: %w", err)
	}
	for _, c := range copies {
		if from := r.cfg.Upstream(ctx, c.Digest, false); from != nil {
			r.transfers.wantFrom(meta.BlobCopies{Digest: c.Digest, Size: c.Size}, from, classRepair)
		}
	}
	return nil
}

// unheld returns b as a blob that no node holds.
func unheld(b meta.Blob) meta.BlobCopies { return meta.BlobCopies{Digest: b.Digest, Size: b.Size} }

// anySize is the size of a blob for which any announced size is accepted.
const anySize = -1

// askUpstream opens the blob c of an upstream at an offset.
func (r *Replicator) askUpstream(
	ctx context.Context, from *Upstream, c meta.BlobCopies, offset int64, urgency func() int,
) (*blobBody, error) {
	ctx, cancel := context.WithCancel(ctx)
	raw, size, err := from.Open(ctx, offset, urgency())
	if c.Size == anySize {
		c.Size = size
	}
	if err == nil && size >= 0 && size != c.Size {
		err = errors.Join(fmt.Errorf("%s has %d bytes instead of %d: %w", from.Name, size, c.Size, errLie), raw.Close())
	}
	if err != nil {
		cancel()
		return nil, err
	}
	b := &blobBody{
		stallReader: &stallReader{from: raw, left: c.Size - offset}, node: meta.Node{Name: from.Name},
		cancel: cancel, close: raw.Close, unsized: size < 0,
	}
	b.pace(ctx, urgency, turnMax)
	return b, nil
}

const (
	// turnEvery is the longest pause between two questions whether bytes may be read, because the urgency may have
	// changed.
	turnEvery = time.Second
	// turnMax is how long an unused connection to an upstream stays open. The other side closes it after a while, too.
	turnMax = 30 * time.Second
	// peerTurnMax is the limit for connections to nodes, which close them after 30 seconds themselves.
	peerTurnMax = 20 * time.Second
)

// putOffMax is how long a transfer that has received nothing waits until it may begin. If it has to wait longer, it
// ends, so that others get their turn.
const putOffMax = time.Minute

// putOff returns the pause that a [LaterError] demands, or 0 if err is another error.
func putOff(err error) time.Duration {
	if later, ok := errors.AsType[*LaterError](err); ok {
		return max(later.After, 1)
	}
	return 0
}

// pace makes reads of a [Paced] body wait until they are allowed. most is how long they may have to wait.
func (b *blobBody) pace(ctx context.Context, urgency func() int, most time.Duration) {
	if paced, is := b.from.(Paced); is {
		b.turn = func(n int) (int, error) { return turn(ctx, paced, n, urgency, most) }
	}
}

// turn waits until bytes may be read, and returns how many of n.
func turn(ctx context.Context, of Paced, n int, urgency func() int, most time.Duration) (int, error) {
	for began := time.Now(); ; {
		allowed, wait := of.Allow(n, urgency())
		if allowed > 0 {
			return allowed, nil
		}
		if wait > most || time.Since(began) > most {
			return 0, &LaterError{wait}
		}
		if !pause(ctx, min(wait, turnEvery)) {
			return 0, ctx.Err()
		}
	}
}

// askSized is like askUpstream, but fails if the upstream does not announce the length. It is for readers that get the
// bytes unverified.
func (r *Replicator) askSized(ctx context.Context, from *Upstream, c meta.BlobCopies, offset int64) (*blobBody, error) {
	b, err := r.askUpstream(ctx, from, c, offset, func() int { return from.Urgency })
	if err == nil && b.unsized {
		return nil, errors.Join(fmt.Errorf("%s does not announce the length of the blob: %w", from.Name, errLie), b.Close())
	}
	return b, err
}

// pullRest fetches the part of the blob that u does not have yet. If the transfer fails, the received part is kept for
// the next one. It is not kept if its length was never announced, or if the disk has no room. first is
// as in [downloadTarget].
func (r *Replicator) pullRest(ctx context.Context, tr *transfer, u *blobstore.Upload, first *blobBody) error {
	if n := u.Size(); n > 0 {
		tr.grow(n)
		if n == tr.copies.Size {
			return nil
		}
	}
	err := r.pullFrom(ctx, tr, u, downloadTarget{tr.from, tr.copies, first})
	some := u.Size() > 0 && !tr.hidden
	if err != nil && some && !errors.Is(err, errLie) && !isLocalDiskError(err) {
		_ = u.Close() // keeps the upload; if that fails, the next transfer starts from the beginning
	}
	return err
}

// A downloadTarget is what a transfer downloads: its blob, or a delta.
type downloadTarget struct {
	from   *Upstream
	copies meta.BlobCopies
	first  *blobBody // an answer that is open already, or nil; pullFrom closes it
}

// pullPart appends one answer of the upstream. answered reports whether there was one.
func (r *Replicator) pullPart(
	ctx context.Context, tr *transfer, u *blobstore.Upload, p *downloadTarget,
) (answered bool, err error) {
	b := p.first
	p.first = nil
	if b == nil {
		back := r.transfers.giveWay(tr, upstreamSoon)
		b, err = r.askUpstream(ctx, p.from, p.copies, u.Size(), tr.urgency)
		back()
	}
	if err != nil {
		return false, err
	}
	defer b.discard()
	tr.hidden = tr.hidden || b.unsized
	_, err = r.copy(ctx, tr, u, b)
	return true, err
}

// pullFrom appends what the upstream sends. If a connection breaks, it continues as Upstream.Retry says. It does not
// repeat the first Upstream.Open, because the upstream does so itself. While the upstream must not be asked, pullFrom
// waits.
func (r *Replicator) pullFrom(ctx context.Context, tr *transfer, u *blobstore.Upload, p downloadTarget) error {
	retry, begun := tr.from.retry(), false
	for {
		before := u.Size()
		answered, err := r.pullPart(ctx, tr, u, &p)
		var later *LaterError
		switch {
		case err == nil && u.Size() == p.copies.Size:
			return nil
		case err == nil:
			err = io.ErrUnexpectedEOF
		case ctx.Err() != nil, isLocalDiskError(err), errors.Is(err, errLie):
			return err
		case errors.As(err, &later):
			if tr.from.Retried && u.Size() == 0 && r.transfers.removeIfUnread(tr) {
				return err
			}
			r.transfers.yieldSlot(tr, func() { pause(ctx, min(later.After, turnEvery)) })
			continue
		}
		begun = begun || answered
		if !begun || !retry.Resume(ctx, u.Size()-before, err) {
			return err
		}
		r.log.InfoContext(ctx, "download interrupted, resuming",
			"digest", tr.copies.Digest, "from", tr.from.Name, "offset", u.Size(), "err", err)
	}
}

func (from *Upstream) ofTheLine(err error) bool { return from.OfTheLine != nil && from.OfTheLine(err) }

// retry returns the result of Retry, or its default.
func (from *Upstream) retry() Retry {
	if from.Retry == nil {
		return afterProgress{}
	}
	return from.Retry()
}

type afterProgress struct{}

// Resume implements [Retry].
func (afterProgress) Resume(_ context.Context, gained int64, _ error) bool { return gained > 0 }

// keep records a blob of an upstream in the metadata, however long that takes. Clients that may read the blob only from
// this upstream must find it here. Until it is recorded, they read it from the transfer.
func (r *Replicator) keep(ctx context.Context, tr *transfer, pin *blobstore.Pin) {
	d := tr.copies.Digest
	err := tr.from.Kept(ctx)
	if cannotCommit(err) && ctx.Err() == nil {
		err = r.keepLater(ctx, tr, err)
	}
	pin.Release()
	switch {
	case err == nil:
		r.Linked(d)
	case ctx.Err() != nil, cannotCommit(err): // the next start finds the blob
	default:
		r.log.WarnContext(ctx, "blob of another registry not recorded", "digest", d, "from", tr.from.Name, "err", err)
		_ = r.unlink(ctx, d)
	}
}

// cannotCommit reports whether a record failed because the cluster cannot commit anything now.
func cannotCommit(err error) bool {
	return errors.Is(err, meta.ErrUnavailable) || errors.Is(err, meta.ErrUnsettled)
}

// keepLater repeats the attempt to record a blob until it succeeds or is refused. err is the error of the first
// attempt.
func (r *Replicator) keepLater(ctx context.Context, tr *transfer, err error) error {
	switch r.transfers.releaseSlot(tr) {
	case 0:
		return err
	case 1: // log it once, because it concerns all blobs that follow
		r.log.WarnContext(ctx, "fetched blobs served but not recorded yet", "err", err)
	}
	for cannotCommit(err) && pause(ctx, announceAgain) {
		err = tr.from.Kept(ctx)
	}
	if r.transfers.recorded(tr) == 0 {
		r.log.InfoContext(ctx, "all fetched blobs recorded")
	}
	return err
}

// fetchedFrom records the result of a transfer from an upstream in the log and the metrics.
func (r *Replicator) fetchedFrom(ctx context.Context, tr *transfer, err error) {
	var later *LaterError
	switch {
	case err == nil:
		r.metrics.foreign.Inc()
		r.metrics.foreignBytes.Add(float64(tr.copies.Size))
	case errors.As(err, &later):
	case ctx.Err() == nil:
		r.metrics.withheld.Inc()
		level := slog.LevelWarn
		if tr.from.OfJob && tr.from.ofTheLine(err) { // the job repeats each blob many times, and reports the result
			level = slog.LevelDebug
		}
		r.log.Log(ctx, level, "blob not fetched from another registry",
			"digest", tr.copies.Digest, "from", tr.from.Name, "err", err)
	}
}
