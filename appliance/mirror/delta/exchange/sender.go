package exchange

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"
	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

const (
	// waitingMax is how many deltas may wait to be made. Any number of requests may wait for each.
	waitingMax = 20
	// answerWithin is how long a request waits for its delta before it gets 202.
	answerWithin = 4 * time.Second
	// refusedMax is how many pairs without a delta are remembered. After a failure that may pass, a pair is tried again
	// after failedFor.
	refusedMax = 10_000
	failedFor  = time.Minute
	sweepEvery = time.Minute
	// anonymous is the actor of requests without credentials.
	anonymous = "system:anonymous"
)

// A deltaKey names a delta.
type deltaKey struct{ old, layer digest.Digest }

// A job is a delta that waits, or is being made.
type job struct {
	old, layer meta.Blob
	done       chan struct{}
}

// A Sender makes deltas and serves them. It makes one at a time, and each one once. It is safe for concurrent use.
type Sender struct {
	cfg     Config
	queue   chan *job
	cache   *deltaCache
	refused lru.Cache[deltaKey, time.Time] // when making has failed; zero if it would fail again
	sorted  lru.Cache[string, []meta.Blob] // the results of olds, which reads many manifests

	mu   sync.Mutex // guards jobs
	jobs map[deltaKey]*job

	shortage   shortage
	made, sent atomic.Int64
	results    *prometheus.CounterVec
	seconds    prometheus.Counter
}

// NewSender returns a Sender. It makes no delta until [Sender.Run] is called.
func NewSender(cfg Config) *Sender {
	s := &Sender{
		cfg: cfg, queue: make(chan *job, waitingMax), jobs: map[deltaKey]*job{},
		results: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "skerry_deltas_total", Help: "Deltas that other registries asked for: made, kept from an earlier " +
				"request, not worth it (unlike), or not possible at that time (busy).",
		}, []string{"result"}),
		seconds: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "skerry_delta_seconds_total", Help: "CPU time for making deltas.",
		}),
	}
	for _, result := range []string{"made", "kept", "unlike", "busy"} {
		s.results.WithLabelValues(result)
	}
	s.cache = newDeltaCache(&s.cfg)
	s.refused = lru.New[deltaKey, time.Time](refusedMax)
	s.sorted = lru.New[string, []meta.Blob](keptMax)
	return s
}

// Announce implements [registry.Deltas].
func (*Sender) Announce(head http.Header) { head.Set(remote.HeadDeltas, delta.Format) }

// Serve implements [registry.Deltas]. A delta tells bytes of both layers, so repo must hold both at each request (I7).
func (s *Sender) Serve(w http.ResponseWriter, r *http.Request, repo meta.RepoName, layer meta.Blob, actor string) bool {
	query := r.URL.Query()
	if query.Get("deltas") != delta.Format || layer.Remote || layer.Size < LayerMin {
		return false
	}
	ctx, cancel := context.WithTimeout(r.Context(), answerWithin)
	defer cancel()
	for _, old := range s.olds(repo, layer.Digest, query.Get("old"), actor) {
		p := deltaKey{old.Digest, layer.Digest}
		if s.send(w, r, p) {
			return true
		}
		if actor == anonymous {
			continue
		}
		if !s.await(ctx, old, layer) {
			w.Header().Set("Retry-After", "1")
			w.Header().Set("Cache-Control", "no-store")
			w.WriteHeader(http.StatusAccepted)
			return true
		}
		if s.send(w, r, p) {
			return true
		}
	}
	return false
}

// olds returns those old layers of a request that the repository holds, the nearest version first. A receiver often
// cannot know that order, because it sets the tag of an image last.
func (s *Sender) olds(repo meta.RepoName, layer digest.Digest, list, actor string) (olds []meta.Blob) {
	key := string(repo) + "@" + layer.String()
	names := strings.SplitN(list, ",", 2*oldsMax+similarMax+1)
	if len(names) > 2*oldsMax {
		names = names[oldsMax:min(len(names), 2*oldsMax+similarMax)] // the long list
	} else {
		names = names[:min(len(names), oldsMax)]
	}

	for _, name := range names {
		if old, held := s.cfg.held(repo, digest.Digest(name)); held && old.Digest != layer {
			olds = append(olds, old)
			key += name
		}
	}
	if sorted, known := s.sorted.Get(key); known {
		return sorted
	}
	if len(olds) > 1 && actor != anonymous {
		newest, _ := s.cfg.images(repo)
		sortByVersion(olds, layer, newest)
		s.sorted.Add(key, olds)
	}
	return olds
}

// send answers with a cached delta, or returns false if there is none.
func (s *Sender) send(w http.ResponseWriter, r *http.Request, p deltaKey) bool {
	f, k := s.cache.open(p)
	if f == nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	k.asked.Store(true)
	if r.Header.Get("Range") == "" {
		s.sent.Add(1)
		if k.sent.Swap(true) {
			s.results.WithLabelValues("kept").Inc()
		}
	}
	head := w.Header()
	head.Set("Content-Type", "application/vnd.skerry.delta")
	head.Set("Etag", `"`+k.digest.String()+`"`)
	head.Set(remote.HeadDeltaOld, p.old.String())
	http.ServeContent(tls.BulkWriter(w, r), r, "", time.Time{}, f)
	return true
}

// await has a delta made. It returns true when the delta is kept or will not be made, and false if ctx ends first.
func (s *Sender) await(ctx context.Context, old, layer meta.Blob) bool {
	j := s.order(old, layer)
	if j == nil {
		return true
	}
	select {
	case <-j.done:
		return true
	case <-ctx.Done():
		return false
	}
}

// order returns the job for a delta, or nil if there is nothing to wait for.
func (s *Sender) order(old, layer meta.Blob) *job {
	p := deltaKey{old.Digest, layer.Digest}
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.jobs[p]; j != nil {
		return j
	}
	if at, refused := s.refused.Get(p); refused && (at.IsZero() || time.Since(at) < failedFor) || s.cache.has(p) {
		return nil
	}
	j := &job{old, layer, make(chan struct{})}
	select {
	case s.queue <- j:
		s.jobs[p] = j
		return j
	default:
		s.results.WithLabelValues("busy").Inc()
		return nil
	}
}

// Run makes deltas until ctx ends.
func (s *Sender) Run(ctx context.Context) error {
	sweep := time.NewTimer(sweepEvery)
	defer sweep.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-sweep.C:
			sweep.Reset(wait.UntilTick(sweepEvery))
			s.cache.sweep()
		case j := <-s.queue:
			err := s.make(ctx, j)
			if ctx.Err() == nil { // otherwise the receivers get 202, and ask again after the restart
				s.finish(ctx, j, err)
			}
		}
	}
}

// make makes a delta, and keeps it.
func (s *Sender) make(ctx context.Context, j *job) error {
	if err := s.cfg.Process.Machine.Check(child.MakeMemory); err != nil { // before layers are copied from elsewhere
		return err
	}
	old, err := s.cfg.openLayer(ctx, j.old)
	if err != nil {
		return err
	}
	defer func() { _ = old.File.Close() }() // it was only read
	layer, err := s.cfg.openLayer(ctx, j.layer)
	if err != nil {
		return err
	}
	defer func() { _ = layer.File.Close() }()
	return s.cache.put(deltaKey{old.Digest, layer.Digest}, func(out io.Writer) error {
		cpu, err := s.cfg.Process.Make(ctx, out, old, layer)
		s.seconds.Add(cpu.Seconds())
		return err
	})
}

// finish records the result of a job, and wakes its requests.
func (s *Sender) finish(ctx context.Context, j *job, err error) {
	p := deltaKey{j.old.Digest, j.layer.Digest}
	s.shortage.record(err)
	switch {
	case err == nil:
		s.made.Add(1)
		s.results.WithLabelValues("made").Inc()
	case errors.Is(err, delta.ErrUnlike), errors.Is(err, delta.ErrLimit):
		s.refused.Add(p, time.Time{})
		s.results.WithLabelValues("unlike").Inc()
		s.cfg.Log.DebugContext(ctx, "no delta for these layers", "digest", p.layer, "old", p.old, "err", err)
	default:
		if errors.Is(err, child.ErrLayer) {
			s.cfg.Compare(ctx, p.old)
			s.cfg.Compare(ctx, p.layer)
		}
		s.refused.Add(p, time.Now())
		s.results.WithLabelValues("busy").Inc()
		s.cfg.Log.WarnContext(ctx, "delta not made, so the whole layer is sent", "digest", p.layer, "old", p.old, "err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.jobs, p)
	close(j.done)
}

// Status returns what this node has done as a sender since its start, or nil if there is nothing to report.
func (s *Sender) Status() *api.DeltaStatus {
	note := s.shortage.note()
	if s.made.Load() == 0 && note == "" {
		return nil
	}
	return &api.DeltaStatus{Made: s.made.Load(), Sent: s.sent.Load(), Bytes: s.cache.bytes.Load(), Note: note}
}

// Collectors returns the metrics of the Sender.
func (s *Sender) Collectors() []prometheus.Collector {
	return []prometheus.Collector{s.results, s.seconds}
}
