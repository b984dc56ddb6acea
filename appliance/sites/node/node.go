package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/access/imagepolicy"
	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/kubernetes"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/mirror/importer"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/agent"
	"skerry.dev/skerry/appliance/sites/centre"
	"skerry.dev/skerry/appliance/storage"
	"skerry.dev/skerry/appliance/storage/gc"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// Config has what [New] needs. All fields are required.
type Config struct {
	Log        *slog.Logger
	Meta       *meta.Store
	Cluster    *cluster.Cluster
	Objects    *objects.Objects
	Storage    *storage.Store
	Kubernetes *kubernetes.Integration
	CA         func() []byte // returns the registry's own CA in PEM, or nil
	// Anchors returns the certificates in PEM that a client of this host name must trust, or nil without TLS.
	Anchors func(name string) []byte
	// Later returns the parts that are opened after this one. It is not called before [Sites.Run] or a request.
	Later func() Later
	// Isolated means that no centre is contacted. [Sites.Run] must not be called then.
	Isolated bool
}

// Later has parts of a node that themselves need [Sites].
type Later struct {
	GC       *gc.Collector
	Policy   *imagepolicy.Policy
	Cache    *cache.Cache
	Importer *importer.Importer
}

// Sites is the part of a node that has sites, or follows a centre. It is safe for concurrent use.
type Sites struct {
	Config
	AsCentre *centre.Centre
	AsSite   *agent.Agent

	calls     map[string]leaderHandler // immutable after New
	protected atomic.Pointer[protectedImages]
	briefs    briefCache
	metrics   *metrics
}

// New returns the Sites of a node. It starts nothing; [Sites.Run] does.
func New(cfg Config) *Sites {
	s := &Sites{Config: cfg}
	s.AsCentre = centre.New(centre.Config{
		Meta: cfg.Meta, Log: cfg.Log, Now: cfg.Cluster.Clock.Now, Latest: cfg.Cluster.Clock.Latest, Term: s.term,
		Open: cfg.Storage.OpenStored, Names: cfg.Objects.Names(),
		Fingerprint: func() string {
			fingerprint, _ := tls.Fingerprint(cfg.CA()) // fails if there is no CA
			return fingerprint
		},
		Apply: func(ctx context.Context, doc []byte) error {
			_, err := cfg.Objects.Apply(ctx, doc, false)
			return err
		},
	})
	s.AsSite = agent.New(agent.Config{
		Meta: cfg.Meta, Log: cfg.Log, Version: build.Version(), Now: cfg.Cluster.Clock.Now,
		Line: centreLink{s}, Disk: agentDisk{s}, Clock: cfg.Cluster.Clock, Fingerprint: s.AsCentre.Fingerprint,
		Confirm: func(ctx context.Context) error {
			_, err := s.term(ctx)
			return err
		},
		Writable: s.writable, Trusted: cfg.Objects.ForeignCA, Pinned: s.AsCentre.Pinned, Others: cfg.Cluster.Others,
		InUse: func(ctx context.Context) (meta.InUse, error) {
			used, stale, err := cfg.Kubernetes.Needed(ctx)
			return used, errors.Join(err, stale)
		},
		Admit: func(ctx context.Context, host string, i sites.Image) error {
			return cfg.Later().Policy.AdmitStored(ctx, host, i.Repository, i.Digest)
		},
	})
	s.calls, s.metrics = s.leaderCalls(), newMetrics(s)
	return s
}

// Run does the work of the leader whenever this node leads, until ctx ends.
func (s *Sites) Run(ctx context.Context) error {
	return s.Cluster.WhileLeading(ctx, s.AsCentre.Lead, s.AsSite.Lead)
}

// term implements [centre.Config].Term.
func (s *Sites) term(ctx context.Context) (uint64, error) {
	if err := s.Cluster.Confirm(ctx); err != nil {
		return 0, fmt.Errorf("%w: %w", meta.ErrUnavailable, err)
	}
	if !s.Cluster.Leading() {
		return 0, errNoLeader
	}
	return s.Cluster.Node.Status().Term, nil
}

func (s *Sites) writable() error {
	if s.Objects.ReadOnly() {
		return errors.New("the registry is read-only")
	}
	return s.Objects.NotRemoved()
}

// protectedImages has the images of the revisions, as of a generation of the objects.
type protectedImages struct {
	generation uint64
	images     sites.Set
}

// OfRollouts returns the images and tags of the revisions, or nil if there are none.
func (s *Sites) OfRollouts() (meta.InUse, error) {
	p := s.protected.Load()
	generation := s.Meta.ResourceGeneration()
	if p == nil || p.generation != generation {
		p = &protectedImages{generation: generation}
		if err := errors.Join(s.AsCentre.Protect(&p.images), s.AsSite.Protect(&p.images)); err != nil {
			return nil, fmt.Errorf("read the images of rollouts: %w", err)
		}
		s.protected.Store(p)
	}
	return p.images.Or(nil), nil
}

// FetchedBytes returns the size of the blobs that rollouts have fetched from the centre. No eviction removes them.
func (s *Sites) FetchedBytes(ctx context.Context) (int64, error) {
	if !s.AsSite.Joined() {
		return 0, nil
	}
	return s.Meta.CachedBy(ctx, sites.ByRollout)
}

// Keepers returns the images that this registry sends to its sites. The leader first updates the revisions, so that an
// image can be deleted at once after a rollout has lost it.
func (s *Sites) Keepers(ctx context.Context) ([]deletion.Keeper, error) {
	if all, err := s.AsCentre.Keepers(); len(all) == 0 {
		return nil, err
	}
	_, err := s.Rollouts(ctx, "")
	if err == nil {
		err = s.Cluster.Confirm(ctx)
	}
	if err != nil {
		return nil, err
	}
	return s.AsCentre.Keepers()
}

// centreLink implements [agent.Line] with the importer.
type centreLink struct{ *Sites }

// Connect implements [agent.Line].
func (l centreLink) Connect(login *agent.Login, limits *resource.Link) *remote.Link {
	var c cache.Centre
	if login != nil && login.URL != "" {
		c = cache.Centre{Host: login.Host(), Plain: login.Plain(), CA: login.CA, Secret: login.Secret}
	}
	return l.Later().Cache.Follow(c, limits)
}

// Fetch implements [agent.Line].
func (l centreLink) Fetch(ctx context.Context, i sites.Image, platforms []string) error {
	failed := l.Later().Importer.FromCentre(ctx, centreRequest(platforms), centreImage(i))
	s, err := i.Survey(ctx, l.Meta.DB, l.Storage.Has, platforms)
	for _, b := range s.Lost {
		if err = l.refetch(ctx, i.Repository, b); err != nil {
			break
		}
	}
	return cmp.Or(failed, err)
}

// refetch replaces a lost blob.
func (l centreLink) refetch(ctx context.Context, repo meta.RepoName, b meta.Blob) error {
	if err := l.Later().Cache.Refetch(ctx, repo, b); err != nil {
		return err
	}
	if here, err := l.Storage.Has(ctx, b.Digest); here || err != nil {
		return err
	}
	return fmt.Errorf("blob %s was downloaded but not stored; see the log of the site", b.Digest)
}

// Blobs implements [agent.Line].
func (l centreLink) Blobs(
	ctx context.Context, images []sites.Image, platforms []string,
) (map[digest.Digest]int64, error) {
	all := make([]importer.CentreImage, len(images))
	for n, i := range images {
		all[n] = centreImage(i)
	}
	return l.Later().Importer.BlobsAtCentre(ctx, centreRequest(platforms), all)
}

func centreRequest(platforms []string) importer.CentreRequest {
	return importer.CentreRequest{Actor: sites.Actor, Platforms: platforms, ByRollout: sites.ByRollout}
}

func centreImage(i sites.Image) importer.CentreImage {
	return importer.CentreImage{Repository: i.Repository, Digest: i.Digest, Narrow: i.Source}
}

// agentDisk implements [agent.Disk].
type agentDisk struct{ *Sites }

// Usage implements [agent.Disk].
func (d agentDisk) Usage() (free, total int64) {
	usage, _ := d.Storage.Blobs.Usage() // the status reports a disk that fails
	if !usage.Measured() {
		return 0, 0
	}
	return usage.Free, usage.Total
}

// Room implements [agent.Disk].
func (d agentDisk) Room(size int64) (need, free int64, onDisks bool) { return d.Storage.Room(size) }

// Free implements [agent.Disk].
func (d agentDisk) Free(ctx context.Context, bytes int64) {
	err := d.Later().GC.CollectForRoom(ctx)
	if err = errors.Join(err, d.Later().Cache.Evictor.Free(ctx, bytes)); err != nil && ctx.Err() == nil {
		d.Log.InfoContext(ctx, "cannot free space for the images of a rollout", "bytes", bytes, "err", err)
	}
}

// Reclaim implements [agent.Disk].
func (d agentDisk) Reclaim(ctx context.Context, e *meta.Early) error {
	return d.Later().GC.CollectEarly(ctx, *e)
}

// Has implements [agent.Disk].
func (d agentDisk) Has(ctx context.Context, blob digest.Digest) (bool, error) {
	return d.Storage.Has(ctx, blob)
}
