package exchange

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"
	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/appliance/process"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

const (
	// PatienceMax is the longest wait for a delta.
	PatienceMax = 10 * time.Minute
	// distrustFor is how long a sender is not asked for deltas after a wrong one. sendersMax is how many such senders are
	// remembered.
	distrustFor = 24 * time.Hour
	sendersMax  = 256
	// memoryWaitMax is how long a delta that has arrived waits for memory, which another process may hold.
	memoryWaitMax = 30 * time.Second
)

// errWrong is the error for a delta that is wrong as the sender has made it.
var errWrong = errors.New("wrong delta")

// A Receiver rebuilds layers from deltas. It is safe for concurrent use.
type Receiver struct {
	cfg        Config
	distrusted lru.Cache[string, time.Time]   // when a sender has sent a wrong delta
	described  lru.Cache[string, description] // by repository and configuration
	// Each of these admits one process. So a client does not wait for the large layer of a mirror.
	forClients, forOthers chan struct{}
	running               atomic.Int32 // processes
	shortage              shortage
	failures              prometheus.Counter
}

// NewReceiver returns a Receiver.
func NewReceiver(cfg Config) *Receiver {
	return &Receiver{
		cfg: cfg, forClients: make(chan struct{}, 1), forOthers: make(chan struct{}, 1),
		distrusted: lru.New[string, time.Time](sendersMax),
		described:  lru.New[string, description](describedMax),
		failures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_delta_failures_total",
			Help: "Deltas that were damaged or wrong, or whose process has failed. The whole layer came instead.",
		}),
	}
}

// Collectors returns the metrics of the Receiver.
func (r *Receiver) Collectors() []prometheus.Collector { return []prometheus.Collector{r.failures} }

// Note returns why the layers of a sender come in full, or "".
func (r *Receiver) Note(sender string) string {
	if until, is := r.distrustedUntil(sender); is {
		return "deltas are off until " + until.UTC().Format(timeLayout) + ", because the upstream has sent a wrong one"
	}
	if err := r.expectMemory(); err != nil {
		return fmt.Sprintf("deltas are off, because %v; %s", err, memoryRemedy)
	}
	return r.shortage.note()
}

func (r *Receiver) distrustedUntil(sender string) (until time.Time, is bool) {
	at, known := r.distrusted.Get(sender)
	return at.Add(distrustFor), known && time.Since(at) < distrustFor
}

// expectMemory returns [process.ErrMemory] if a further rebuild is unlikely to start. A running rebuild leaves its
// memory to the next one.
func (r *Receiver) expectMemory() error {
	if r.running.Load() > 0 {
		return nil
	}
	return r.cfg.Process.Machine.Check(child.ApplyMemory)
}

// A LayerRequest names a layer that a repository claims, and the way to its upstream.
type LayerRequest struct {
	Repo   meta.RepoName
	Layer  meta.Blob
	Sender string // the host of the upstream
	// Near reports whether a blob of this registry can be read without a slow link.
	Near func(ctx context.Context, d digest.Digest) bool
	// Ask sends a request to the upstream, within the limits of its link.
	Ask func(ctx context.Context, q remote.DeltaRequest, urgency int) (remote.DeltaAnswer, error)
	// Patience returns how long the delta is worth waiting for. Its result may change with the speed of the link.
	Patience func() time.Duration
	// Saved is called after the layer was rebuilt, with the bytes that did not have to come.
	Saved func(bytes int64)
}

// Plan returns the download of a layer as a delta, or nil if the whole layer must come.
func (r *Receiver) Plan(ctx context.Context, w LayerRequest) replicate.Delta {
	if _, is := r.distrustedUntil(w.Sender); is {
		return nil
	}
	olds := r.baseCandidates(ctx, w)
	if len(olds) == 0 {
		return nil
	}
	if err := r.expectMemory(); err != nil {
		r.recordShortage(ctx, w, err)
		return nil
	}

	if len(olds) > oldsMax { // a sender expects the short list before the long one
		olds = slices.Concat(olds[:oldsMax], olds)
	}
	d := &download{r: r, w: w, olds: olds, request: remote.DeltaRequest{Format: delta.Format, Layer: w.Layer.Digest}}
	for _, old := range olds {
		d.request.Old = append(d.request.Old, old.Digest)
	}
	return d
}

// recordShortage reports a layer that comes in full for lack of memory. That is no fault of the delta or its sender.
func (r *Receiver) recordShortage(ctx context.Context, w LayerRequest, err error) {
	r.shortage.record(err)
	r.cfg.Log.WarnContext(ctx, "delta not used, so the whole layer is downloaded", "repo", w.Repo,
		"digest", w.Layer.Digest, "from", w.Sender, "err", err)
}

// A download implements [replicate.Delta]. It is not safe for concurrent use.
type download struct {
	r       *Receiver
	w       LayerRequest
	olds    []meta.Blob
	request remote.DeltaRequest
	old     meta.Blob     // the one of olds that the sender has chosen
	resumed bool          // whether an earlier download has left the first bytes
	waited  time.Duration // for the sender to make the delta
	hurried bool          // a rebuild with a low priority has taken too long
}

// Key implements [replicate.Delta]. Equal requests nearly always get the same delta.
func (d *download) Key() digest.Digest {
	return digest.FromString(fmt.Sprint(delta.Format, d.request.Layer, d.request.Old))
}

// Open implements [replicate.Delta].
func (d *download) Open(ctx context.Context, offset int64, urgency int) (io.ReadCloser, int64, bool, error) {
	d.request.Offset = offset
	a, err := d.await(ctx, urgency)
	if err != nil || a.Old == "" {
		return a.Body, a.Size, true, err
	}
	// A sender that could name any digest would make this node read the blobs of other repositories (I7).
	named := slices.Index(d.request.Old, a.Old)
	switch {
	case named < 0:
		err = fmt.Errorf("%w: its old layer %.80q was not named in the request", errWrong, a.Old)
		d.recordFailure(ctx, err)
	case a.Size <= 0 || a.Size > d.w.Layer.Size/2:
		err = fmt.Errorf("a delta of %d bytes is not worth it", a.Size)
	case d.old.Digest == "":
		d.old = d.olds[named]
		d.request.Digest = a.Digest
		d.resumed = offset > 0
	case a.Old != d.old.Digest || a.Digest != d.request.Digest:
		err = errors.New("the sender has another delta now")
	}
	if err != nil {
		return nil, 0, false, errors.Join(err, a.Body.Close())
	}
	return a.Body, a.Size, false, nil
}

// remainingWait returns how much longer the delta is worth waiting for.
func (d *download) remainingWait() time.Duration { return min(d.w.Patience(), PatienceMax) - d.waited }

// await repeats the request while the sender is making the delta, and while the next response can come in time.
func (d *download) await(ctx context.Context, urgency int) (remote.DeltaAnswer, error) {
	for {
		began := time.Now()
		a, err := d.w.Ask(ctx, d.request, urgency)
		if err != nil || a.Body != nil {
			return a, err
		}
		d.waited += time.Since(began)
		pause := min(max(a.RetryAfter, time.Second), 30*time.Second)
		if pause+answerWithin > d.remainingWait() {
			return a, fmt.Errorf("the sender has not made the delta within %v", d.waited.Round(time.Second))
		}
		if !wait.For(ctx, pause) {
			return a, ctx.Err()
		}
		d.waited += pause
	}
}

// Rebuild implements [replicate.Delta].
func (d *download) Rebuild(ctx context.Context, layer, received *blobstore.Upload, urgency int) error {
	if d.request.Digest != "" && received.Check(d.request.Digest) != nil {
		err := errors.New("the delta was corrupted in transit")
		if !d.resumed { // otherwise the first bytes may be those of another delta
			d.recordFailure(ctx, err)
		}
		return err
	}
	turn := d.r.forOthers
	awaited := urgency == int(remote.ForClient)
	if awaited {
		turn = d.r.forClients
	}
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	d.awaitMemory(ctx)
	if err := d.applyInTime(ctx, layer, received, awaited); err != nil {
		return err
	}
	d.r.shortage.record(nil)
	d.w.Saved(layer.Size() - received.Size())
	d.r.cfg.Log.InfoContext(ctx, "layer rebuilt from a delta", "repo", d.w.Repo, "digest", d.w.Layer.Digest,
		"bytes", layer.Size(), "delta_bytes", received.Size())
	return nil
}

// awaitMemory returns when a process can start, or when that is no longer worth waiting for.
func (d *download) awaitMemory(ctx context.Context) {
	for range min(d.remainingWait(), memoryWaitMax) / time.Second {
		if d.r.cfg.Process.Machine.Check(child.ApplyMemory) == nil || !wait.For(ctx, time.Second) {
			return
		}
	}
}

// applyInTime is like apply. If a low priority makes it too slow, it asks for another call with the usual priority.
func (d *download) applyInTime(ctx context.Context, layer, received *blobstore.Upload, awaited bool) error {
	if awaited || d.hurried {
		return d.apply(ctx, layer, received, true)
	}
	limited, cancel := context.WithTimeout(ctx, d.remainingWait()/2) // leaves time for the second call
	defer cancel()
	err := d.apply(limited, layer, received, false)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		d.hurried = true
		return replicate.ErrUrgent
	}
	return err
}

// apply runs the child process, and verifies its output.
func (d *download) apply(ctx context.Context, layer, received *blobstore.Upload, awaited bool) error {
	old, err := d.r.cfg.openLayer(ctx, d.old)
	if err != nil {
		return err
	}
	defer func() { _ = old.File.Close() }() // it was only read
	f, err := received.Follow()
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	d.r.running.Add(1)
	defer d.r.running.Add(-1)
	if _, err = d.r.cfg.Process.Apply(ctx, layer, old, f, d.w.Layer.Size, awaited); err == nil {
		err = layer.Check(d.w.Layer.Digest)
	}
	switch {
	case err == nil, ctx.Err() != nil, errors.Is(err, blobstore.ErrFull):
	case errors.Is(err, process.ErrMemory):
		d.r.recordShortage(ctx, d.w, err)
	case errors.Is(err, child.ErrLayer):
		d.r.cfg.Compare(ctx, d.old.Digest)
	case errors.Is(err, blobstore.ErrDigest), errors.Is(err, delta.ErrDamaged), errors.Is(err, delta.ErrLimit):
		d.recordFailure(ctx, fmt.Errorf("%w: %w", errWrong, err))
	default:
		d.recordFailure(ctx, err)
	}
	return err
}

// recordFailure records a failure that operators should know about.
func (d *download) recordFailure(ctx context.Context, err error) {
	d.r.failures.Inc()
	if errors.Is(err, errWrong) {
		d.r.distrusted.Add(d.w.Sender, time.Now())
	}
	d.r.cfg.Log.WarnContext(ctx, "layer not rebuilt from its delta", "repo", d.w.Repo, "digest", d.w.Layer.Digest,
		"old", d.old.Digest, "from", d.w.Sender, "err", err)
}
