package scans

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Config has what a [Service] needs. All fields are required.
type Config struct {
	Node    string
	Version string // of the program; another version matches all images again
	Dir     string // created when this node starts to scan
	Log     *slog.Logger
	Meta    *meta.Store
	Worker  scan.Worker
	Now     func() time.Time

	// Spec returns the Scanner, or [api.ErrNoScanner].
	Spec func() (resource.ScannerSpec, error)
	// Upstreams returns the Upstream objects, whose plain names meet the gate. It may be nil.
	Upstreams func() admission.Upstreams
	// Open opens a blob. It must not contact an upstream, or count as a pull.
	Open func(context.Context, digest.Digest) (io.ReadSeekCloser, error)
	// Room returns how many bytes scans may still write. It returns an error if they must pause for another reason.
	Room func() (int64, error)
	// Resolve returns the digest of an image that the viewer may see.
	Resolve func(ctx context.Context, v api.Viewer, repo meta.RepoName, reference string) (digest.Digest, error)
	// Confirm returns when this node has all committed changes, or reports that it may lack some.
	Confirm func(context.Context) (stale bool, err error)
	// Forward sends a request to [Service.AnswerNode] of another node.
	Forward func(ctx context.Context, to meta.Node, question []byte) ([]byte, error)
	// InCluster returns the images that the Kubernetes cluster uses, or nil without a cluster.
	InCluster func(context.Context) (u meta.InUse, stale, err error)
	// InRollouts returns the images of each rollout.
	InRollouts func() (map[string]meta.InUse, error)

	// Cache and Editor return parts that are opened after the Service.
	Cache  func() Cache
	Editor func() Editor
}

// A Cache gets layers from upstreams. Package cache implements it.
type Cache interface {
	UpstreamOf(repo meta.RepoName) (name string, cached bool)
	// Completer returns the name of the node that must call Complete for a repository, or "" for this node.
	Completer(repo meta.RepoName) string
	// Complete stores a layer that a repository has only in its upstream. Without download, it may only share a copy.
	Complete(ctx context.Context, repo meta.RepoName, layer digest.Digest, download bool) error
}

// An Editor deletes images. Package edit implements it.
type Editor interface {
	// DeleteUntagged deletes those of the images that have no tag, and that nothing needs.
	DeleteUntagged(ctx context.Context, repo meta.RepoName, images []digest.Digest, rule string) error
}

// A Service scans images and reports the results. It is safe for concurrent use.
type Service struct {
	Config
	batchMax  int // the constant, except in tests
	store     store
	failures  failedTasks
	absent    fetchQueue
	totals    totalsCache
	surveyed  survey         // owned by Run
	recent    recentPushes   // owned by Run
	cleaned   cleanupAttempt // the last one; owned by Run
	wake      chan struct{}  // holds a token if Run must start a round
	wakeJudge chan struct{}  // holds a token if there are new results, or the Scanner may have changed
	queries   chan struct{}  // holds a token for each running query of all images
	unpacked  database       // the last one that was unpacked; owned by Run
	seen      digest.Digest  // the tagged database in the last round; owned by Run
	preempted digest.Digest  // the last layer whose read was ended for a client; owned by Run

	mu      sync.Mutex
	awaited []image            // by clients, the oldest first
	abort   context.CancelFunc // ends the running round; nil before the first one
	preempt context.CancelFunc // ends the newest running read; nil unless that read has a low priority

	// The gate has its own allowlist, because it can read a preview from another database.
	queryAllowlist, gateAllowlist allowlistCache
}

const (
	// gatherTime is the least pause between a change of the metadata and the next round.
	gatherTime = time.Second
	// gatherMax is the longest such pause, because a client may wait for a new image.
	gatherMax = 5 * time.Second
	// patience is how long a client waits behind a read that has a low priority, which a busy machine may starve.
	patience = 10 * time.Second
	// surveyShare limits the search for new images to one part in so many of the time.
	surveyShare = 20
	queriesMax  = 2
	awaitedMax  = 256
)

// New returns a Service. It touches no file.
func New(cfg Config) *Service {
	return &Service{
		Config: cfg, batchMax: batchMax, store: store{dir: cfg.Dir, log: cfg.Log},
		wake: make(chan struct{}, 1), queries: make(chan struct{}, queriesMax),
		wakeJudge: make(chan struct{}, 1),
		absent:    fetchQueue{changed: make(chan struct{}, 1), byKey: map[image]*layerFetch{}},
	}
}

// ObjectsChanged must be called after each change of the Scanner. It does not wait.
func (s *Service) ObjectsChanged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.abort != nil {
		if _, here, _ := s.duty(); !here { // Run reports the error
			s.abort()
		}
	}
	signal(s.wake)
	signal(s.wakeJudge)
}

// LinksChanged must be called after each change of an upstream or a zone, because absent layers may be available now.
func (s *Service) LinksChanged() { s.absent.retryNow() }

// signal puts a token into a channel, unless the channel has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// await lets the next round start with an image.
func (s *Service) await(i image) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.awaited, i) {
		return
	}
	s.awaited = append(s.awaited[max(0, len(s.awaited)+1-awaitedMax):], i)
	signal(s.wake)
	time.AfterFunc(patience, func() { s.preemptFor(i) })
}

func (s *Service) awaitedImages() []image {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.awaited)
}

func (s *Service) stopAwaiting(served []image) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.awaited = slices.DeleteFunc(s.awaited, func(i image) bool { return slices.Contains(served, i) })
}

// preemptFor ends a read that has a low priority, unless the image has overtaken that read.
func (s *Service) preemptFor(i image) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.preempt != nil && slices.Contains(s.awaited, i) {
		s.preempt()
	}
}

func (s *Service) swapPreempt(next context.CancelFunc) (previous context.CancelFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous, s.preempt = s.preempt, next
	return previous
}

// Run scans until ctx ends. Without a Scanner it waits for [Service.ObjectsChanged], and uses no timer.
func (s *Service) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { s.fetchLoop(ctx) }) // slow upstreams must not delay the scans
	loops.Go(func() { (&judge{Service: s}).run(ctx) })
	for cleared := false; ctx.Err() == nil; {
		changed := s.Meta.Changed()
		spec, here, err := s.duty()
		switch {
		case here:
			cleared = false
			gather, more := s.scan(ctx, spec)
			s.deleteOldDatabases(ctx, spec)
			if !more {
				sleep(ctx, s.wake, changed, gather, time.After(s.failures.untilRetry()))
			}
		case err != nil && !errors.Is(err, api.ErrNoScanner):
			s.Log.WarnContext(ctx, "cannot read the Scanner", "err", err)
			sleep(ctx, s.wake, nil, 0, time.After(retryMin))
		default:
			if !cleared {
				s.store.clear()
				s.failures.clear()
				s.absent.set(nil)
				cleared = true
			}
			if err != nil { // otherwise this node may take over when another one leaves
				changed = nil
			}
			sleep(ctx, s.wake, changed, gatherTime, nil)
		}
	}
	return nil
}

// Close releases the files. Run and all queries must have returned.
func (s *Service) Close() { s.store.replace(nil) }

// sleep returns when there may be work. After a change, it waits for further ones.
func sleep(ctx context.Context, wake, changed <-chan struct{}, gather time.Duration, due <-chan time.Time) {
	select {
	case <-changed:
		sleep(ctx, wake, nil, 0, time.After(gather))
	case <-wake:
	case <-due:
	case <-ctx.Done():
	}
}

// duty returns the Scanner with the node that scans now, and whether that is this node.
func (s *Service) duty() (spec resource.ScannerSpec, here bool, err error) {
	if spec, err = s.Spec(); err != nil {
		return spec, false, err
	}
	spec.Node, _ = s.place(spec.Node)
	return spec, spec.Node == s.Node, nil
}

// place returns the node that scans for a Scanner with this node. If the named node has left the cluster, the oldest
// member that stores images is its substitute. Only the log decides, so all nodes agree. A single node always scans,
// because a restore or a new container can change its name.
func (s *Service) place(named string) (node string, substitute bool) {
	members := slices.DeleteFunc(s.Meta.Nodes(), meta.Node.Gone)
	if len(members) < 2 {
		return s.Node, false
	}
	able := slices.DeleteFunc(members, func(n meta.Node) bool { return n.Role == meta.RoleWitness })
	if len(able) == 0 || slices.ContainsFunc(able, func(n meta.Node) bool { return n.Name == named }) {
		return named, false
	}
	return able[0].Name, true
}
