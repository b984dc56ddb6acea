package storage

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/object"
	"skerry.dev/skerry/blobstore/stall"
	"skerry.dev/skerry/meta"
)

// ErrReopen is the result of [Store.Run] if the blobs move to another location. The caller must then open the node
// again, with the location that it got by [Config].Reopen.
var ErrReopen = errors.New("the storage of blobs has changed")

// Config has what a [Store] needs. All fields are required, except Next.
type Config struct {
	Settings config.Config
	Live     *config.Live
	Dir      *datadir.Dir
	Log      *slog.Logger
	Offline  bool      // only read the data
	Next     *Location // the new location after [ErrReopen]; nil otherwise

	// Upstreams returns the other registries, or nil until they are open.
	Upstreams func() Upstreams
	// Reopen prepares the node for blobs in another location. If it returns nil, Run returns [ErrReopen].
	Reopen func(ctx context.Context, next Location) error
}

// A Store keeps the blobs of a node. It is safe for concurrent use after [Store.Open].
type Store struct {
	Config
	Cluster *cluster.Cluster
	Objects *objects.Objects
	Meta    *meta.Store

	opened   time.Time
	Location Location              // of the blobs
	Blobs    BytesStore            // the blobs on this disk, or in the bucket
	local    *blobstore.Store      // the directory on this disk; with a bucket, it has only uploads
	Bucket   *object.Store         // the same as Blobs if they are in a bucket; nil otherwise
	Copies   *replicate.Replicator // nil if Offline
	Comparer *blobComparer         // nil if Offline

	guard   *history.Guard // of Bucket; nil without one, or if Offline
	checked chan struct{}  // closed when the first check of the bucket has ended

	credentials [2]string // see credentialFiles; as of New

	dirState blobDirState
	notes    placementNotes
	pacer    diskPacer
	dirWatch dirWatch
	checkDue atomic.Pointer[time.Time] // of the first check of the bucket; nil until ExpectCheck

	// Inquiries runs the parts of the status and of the metrics that read the disk.
	Inquiries stall.Calls
	looks     stall.Calls // see LookAtDisk

	Pending      pendingLinks                    // pushed blobs whose links may have failed
	Pressure     atomic.Int64                    // the blobstore.Pressure of the disk, checked every second
	removing     wait.RWMutex                    // read-locked to remove blobs, write-locked during a backup
	backupBegan  atomic.Pointer[time.Time]       // nil unless a backup runs
	missing      atomic.Pointer[[]digest.Digest] // blobs that the last scrub did not find; nil before it
	missingFile  missingBlobsFile
	Unreadable   datadir.UnreadableFiles       // files that pulls cannot read
	availability []nodeAvailability            // as of the last poll of the nodes; owned by NodesPolled
	reconsider   chan struct{}                 // wakes moveLoop or credentialLoop after the objects were read
	verdict      atomic.Pointer[locationCheck] // on spec.storage; nil until moveLoop has checked it
}

// New opens the disk, but not yet the location of the blobs. Every node needs the disk for uploads, and the metadata
// may need its reserve. The caller must call Close, also after an error.
func New(cfg Config) (*Store, error) {
	s := &Store{
		credentials: credentialFiles(cfg.Settings.Storage),
		Config:      cfg, opened: time.Now(), reconsider: make(chan struct{}, 1),
		checked: make(chan struct{}),
		Pending: pendingLinks{some: make(chan struct{}, 1)},
	}
	s.pacer.request = make(chan struct{}, 1)
	s.pacer.mounted = make(chan struct{}, 1)
	s.notes.machine = thisMachine()
	s.dirWatch.Changed = s.logStall
	s.warnFileSystem()
	return s, s.openDisk()
}

// Open finds the location of the blobs and opens it. It returns an error that wraps [meta.ErrPlace] if the settings of
// this node name another location than the other nodes use.
func (s *Store) Open(ctx context.Context, c *cluster.Cluster, o *objects.Objects) error {
	s.Cluster = c
	s.Objects = o
	s.Meta = c.Meta
	s.watchDisk() // with the metadata, a directory without a mark can be recognized
	s.readNotes()
	s.recallMissing()
	if err := s.openLocation(ctx); err != nil {
		return err
	}
	if err := s.claimBucket(ctx); err != nil {
		return err
	}
	if err := s.publishAtStart(ctx); err != nil {
		return err
	}
	return s.openCopies()
}

// Watch registers this node, and checks its disk and its bucket until ctx ends. It also runs on an undecided node. It
// returns [ErrReopen] if the disk or the bucket must be opened again.
func (s *Store) Watch(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.publishLoop(ctx) })
	g.Go(func() error { return s.diskLoop(ctx) })
	g.Go(func() error { return s.pacer.mountLoop(ctx, s.Settings.MountEvents) })
	g.Go(func() error { return s.noteLoop(ctx) })
	if s.Bucket != nil {
		g.Go(func() error { return s.reachLoop(ctx) })
		g.Go(func() error { return s.rereadLoop(ctx) })
	}
	if s.Location.BySettings && !s.Dir.ReadOnly() { // on a copy, only diskLoop may reopen the node
		g.Go(func() error { return s.credentialLoop(ctx) })
	}
	return g.Wait()
}

// Run maintains the blobs until ctx ends. It returns [ErrReopen] if the blobs move to another location.
func (s *Store) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.retryLoop(ctx) })
	g.Go(func() error { return s.purgeLoop(ctx) })
	if s.Bucket == nil {
		g.Go(func() error { return s.replicaLoop(ctx) })
	}
	if !s.Location.BySettings && !s.Dir.ReadOnly() {
		g.Go(func() error { return s.moveLoop(ctx) })
	}
	return g.Wait()
}

// Close closes what New and Open opened.
func (s *Store) Close() error {
	if s.Blobs == nil {
		return nil
	}
	return s.Blobs.Close()
}

// Usage returns the size and the free space of the disk.
func (s *Store) Usage() (blobstore.Usage, error) { return s.Blobs.Usage() }

// SharedLocation returns the location of the blobs in the form that the nodes compare. It is "" if each node has its
// blobs on its own disk.
func (s *Store) SharedLocation() string { return s.Location.shared() }

// ObjectsChanged applies changed configuration objects.
func (s *Store) ObjectsChanged(before, now *objects.Effective) {
	if before.Spread != now.Spread && s.Copies != nil {
		s.Copies.Rescan()
	}
	select {
	case s.reconsider <- struct{}{}:
	default: // moveLoop is about to run already
	}
}
