package imagestream

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/standby"
	"skerry.dev/skerry/meta"
)

// group is the API group for image streams.
const group = kube.StreamsGroup

// resource returns the resource with a plural name in that group.
func resource(plural string) kube.Resource {
	return kube.Resource{Group: group, Version: "v1", Resource: plural}
}

// Config has what a [Syncer] needs. Import, Busy and Standby are optional.
type Config struct {
	Streams
	// Pulls is that of this node. Its pulls stop waiting for a tag when an attempt to follow has failed.
	Pulls *Pulls
	// Blob reads a small blob, such as the configuration of an image.
	Blob BlobReader
	// Import imports the image that a tag of a stream names from another registry, and sets the tag here. If nil, such
	// images are not imported.
	Import func(ctx context.Context, repo meta.RepoName, tag meta.Tag) error
	// Admission has the gate and the blocks.
	Admission Admission
	// MayTag, if not nil, has the rules of the target for a tag that follows its stream.
	MayTag TagCheck
	// Host returns the name of this registry in the cluster, with a port unless that is 443.
	Host func() string
	// Busy reports whether clients keep this machine busy. Then a backlog is sent slowly. If nil, it never is.
	Busy func() bool
	// Standby knows whether the streams still belong to another registry. If nil, they never do.
	Standby Standby
	Log     *slog.Logger
	// Metrics may be shared by consecutive Syncers.
	Metrics *Metrics
}

// A TagCheck returns why a tag in the repository to must not get an image of from, which may be the same repository.
type TagCheck func(ctx context.Context, from, to meta.RepoName, tag meta.Tag, d digest.Digest) error

// Admission knows which images the registry denies. It must be safe for concurrent use.
type Admission interface {
	// MayDeny returns false if repo admits all images.
	MayDeny(repo meta.RepoName) bool
	// CheckCopy returns why to must not get an image of from, which may be the same repository.
	CheckCopy(from, to meta.RepoName, d digest.Digest) error
	// Outdated reports whether err is a denial that another attempt may not repeat.
	Outdated(err error) bool
}

// A Syncer synchronizes repositories and image streams. Only one node may run a Syncer at a time.
type Syncer struct {
	Config
	streams *kube.Informer[stream]

	moved   *kube.Queue[meta.RepoName] // repositories with notes
	imports *kube.Queue[resolveAttempt]

	resyncing atomic.Pointer[resyncState] // never nil

	relisted  atomic.Bool // whether the watch has had a gap since the marker was checked
	unmarked  atomic.Bool // whether streams have changed since the marker was raised
	sendable  wait.Signal // wakes the sender
	postponed wait.Signal // a tag was recorded as unresolved

	mu         sync.Mutex                              // guards the three maps
	notes      map[meta.RepoName]map[meta.Tag]dirtyTag // tags to compare
	posted     map[tagKey]unconfirmedChanges
	unresolved map[tagKey]unresolvedTag

	probe time.Duration // probeEvery, except in tests
	again time.Duration // retryFirst, except in tests
}

// A tagKey is a tag of a repository and of its stream.
type tagKey struct {
	repo meta.RepoName
	tag  meta.Tag
}

// New returns a Syncer. It does nothing until [Syncer.Run] is called.
func New(cfg Config) *Syncer {
	if cfg.Import == nil {
		cfg.Import = func(context.Context, meta.RepoName, meta.Tag) error { return meta.ErrNotFound }
	}
	if cfg.Standby == nil {
		cfg.Standby = (*standby.Watch)(nil)
	}
	s := &Syncer{
		Config: cfg, notes: map[meta.RepoName]map[meta.Tag]dirtyTag{}, posted: map[tagKey]unconfirmedChanges{},
		unresolved: map[tagKey]unresolvedTag{}, probe: probeEvery, again: retryFirst,
	}
	s.resyncing.Store(new(resyncState))
	s.unmarked.Store(true) // the last leader may have left changes
	s.moved = kube.NewQueue(cfg.Cluster, s.compare)
	s.imports = kube.NewQueue(cfg.Cluster, s.importOne)
	s.streams = kube.NewInformer(cfg.Cluster, resource("imagestreams"), streamOf, s.changed).AfterList(s.listed)
	return s
}

// Run synchronizes repositories and streams until ctx ends.
func (s *Syncer) Run(ctx context.Context) error {
	defer s.Metrics.unresolvedAre(0) // the next Syncer counts them
	t := newSender(s)
	_, index := s.Meta.StreamVersions()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.streams.Run(ctx) })
	s.begin(ctx)
	g.Go(func() error { return t.followChanges(ctx, index) })
	g.Go(func() error { return t.express.Run(ctx, callsMax) })
	s.persist(ctx, s.streams.Known)
	s.persist(ctx, func() (bool, error) { // no event may be created before that is known
		_, err := s.inStandby(ctx)
		return err == nil, err
	})
	g.Go(func() error { return t.run(ctx) })
	g.Go(func() error { return s.moved.Run(ctx, followersMax) })
	g.Go(func() error { return s.imports.Run(ctx, importsMax) })
	g.Go(func() error { return s.retryUnresolved(ctx) })
	return g.Wait()
}

// begin opens the outbox once the cluster is known to have image streams. It does not wait for their list, because a
// push counts as newer than its stream only from then on.
func (s *Syncer) begin(ctx context.Context) {
	s.persist(ctx, func() (bool, error) {
		err := s.fill(ctx, "", nil) // the last leader's work must be complete before an outage lets the outbox overflow
		return err == nil, err
	})
	s.persist(ctx, func() (bool, error) {
		if !s.Cluster.Serves(group) {
			return false, nil
		}
		err := s.open(ctx)
		return err == nil, err
	})
}

// persist repeats a step until it is done, or until ctx ends. It logs the first error.
func (s *Syncer) persist(ctx context.Context, step func() (done bool, err error)) {
	for logged := false; ctx.Err() == nil; {
		done, err := step()
		if done {
			return
		}
		if err == nil {
			wait.For(ctx, lookAgain)
			continue
		}
		if !logged && ctx.Err() == nil {
			s.Log.WarnContext(ctx, "image streams not synchronized", "err", err)
		}
		logged = true
		wait.For(ctx, s.again)
	}
}

// Check returns the error that keeps a Syncer from beginning, because the cluster refuses what it reads first. Check
// returns nil if the cluster has no image streams, or is unavailable as a whole. Any node may call it.
func Check(ctx context.Context, c *kube.Cluster) error {
	if !c.Serves(group) || c.Unavailable() {
		return nil
	}
	ctx, cancel := context.WithTimeout(kube.Once(ctx), checkMax)
	defer cancel()
	if _, err := c.Objects(resource("imagestreams")).List(ctx, metav1.ListOptions{Limit: 1}); err != nil {
		return fmt.Errorf("list image streams: %w", err)
	}
	if _, err := c.ID(ctx); err != nil {
		return fmt.Errorf("read the ID of the cluster: %w", err)
	}
	return nil
}

// checkMax limits Check, because a user waits for it.
const checkMax = 5 * time.Second

// followersMax is how many streams are compared concurrently.
const followersMax = 4

// lookAgain is the pause between two checks whether the streams are known.
const lookAgain = 100 * time.Millisecond
