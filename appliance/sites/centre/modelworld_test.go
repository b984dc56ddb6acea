package centre_test

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/carrier"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

var (
	// The ship has only disks, the shop has only a link, and the plant has both.
	siteNames    = []string{"ship", "shop", "plant"}
	rolloutNames = []string{"main", "extra"}
	repositories = []meta.RepoName{"team/app", "team/db"}
	releases     = []release{
		{"team/app", "1.0.0", ocitest.NewImage("app 1.0", []byte("base"))},
		{"team/app", "1.1.0", ocitest.NewImage("app 1.1", []byte("base"))},
		{"team/app", "2.0.0", ocitest.NewIndex("app 2.0", []byte("new base"))},
		{"team/db", "1.0.0", ocitest.NewImage("db 1.0", []byte("base"))},
		{"team/app", "pr-17", ocitest.NewImage("app pr", []byte("new base"))},
		{"team/db", "2.0.0", ocitest.NewImage("db 2.0", []byte("db base"))},
	}
)

// A release is an image with its usual name.
type release struct {
	repo meta.RepoName
	tag  meta.Tag
	ocitest.Image
}

func (r release) ref() sites.Ref { return sites.Ref{Repository: r.repo, Digest: r.Digest} }
func (r release) String() string { return fmt.Sprintf("%s %s (%.13s)", r.repo, r.tag, r.Digest) }

// A model is a world with what the test knows about it.
type model struct {
	*sitestest.World
	sites     []*modelSite
	backups   []sitestest.Backup // of the centre, before each step
	trace     []string
	violation *verdict
}

// A modelSite is a site with what the test knows about it.
type modelSite struct {
	*sitestest.Site
	joined  bool
	disks   []carrier.Disk // all that were written for it
	backups []siteBackup   // before each of its steps
	harmed  time.Time      // when a user or a fault has last changed its images
	known   time.Time      // of its last report that the centre has read from a disk
	owners  owners

	mu       sync.Mutex // guards the rest, which the goroutines of the site write
	latest   sight
	sights   []sight           // that were not judged yet
	reported map[int64]serving // by the time of the report
}

type siteBackup struct {
	sitestest.Backup
	owners owners
}

// site returns a site, and starts it at the first call.
func (m *model) site(name string) *modelSite {
	if at := slices.IndexFunc(m.sites, func(s *modelSite) bool { return s.Name == name }); at >= 0 {
		return m.sites[at]
	}
	s := &modelSite{reported: map[int64]serving{}, owners: owners{}.clone()}
	s.Site = m.NewSite(name, s.noteReport)
	m.Pass(0)
	m.watch(s)
	m.sites = append(m.sites, s)
	return s
}

func (m *model) logf(format string, args ...any) {
	m.trace = append(m.trace, fmt.Sprintf(format, args...))
}

// result adds an error to the last line of the trace. Operations may fail; only the invariants count.
func (m *model) result(_ any, err error) {
	if err != nil {
		m.trace[len(m.trace)-1] += " -> " + err.Error()
	}
}

func (m *model) violate(format string, args ...any) {
	if m.violation == nil {
		m.violation = &verdict{format, fmt.Sprintf(format, args...), slices.Clone(m.trace)}
	}
}

// take takes a step, and checks the invariants.
func (m *model) take(s step) {
	site := m.site(s.site)
	m.backups = append(m.backups, m.Centre.Backup())
	site.backups = append(site.backups, siteBackup{site.Backup(), site.owners.clone()})
	s.do(m, s)
	m.pass(time.Millisecond)
	if s.n%13 > 3 { // a look at the table updates the revisions, so some steps must follow without one
		m.checkReady()
	}
}

// pass lets time pass, and judges what the sites have removed.
func (m *model) pass(d time.Duration) {
	m.Pass(d)
	for _, s := range m.sites {
		for _, now := range s.takeSights() {
			m.checkRemovals(s, now)
		}
	}
}

// contents are the tags and manifests of a registry.
type contents struct {
	tags          map[sites.Name]digest.Digest
	live, deleted map[sites.Ref]meta.StoredManifest
}

func contentsOf(r *sitestest.Registry) contents {
	c := contents{map[sites.Name]digest.Digest{}, map[sites.Ref]meta.StoredManifest{}, map[sites.Ref]meta.StoredManifest{}}
	for _, repo := range repositories {
		all, _ := r.Meta.StoredManifests(repo, true) // the repository may not exist
		for _, held := range all {
			ref := sites.Ref{Repository: repo, Digest: held.Digest}
			if held.Deleted {
				c.deleted[ref] = held
				continue
			}
			c.live[ref] = held
			for _, tag := range held.Tags {
				c.tags[sites.Name{Repository: repo, Tag: tag}] = held.Digest
			}
		}
	}
	return c
}

// orders are what a site was told. They are the part of its ledger that it has not concluded itself.
type orders struct {
	DesiredState sites.DesiredState `json:"wanted"`
	Withdrawals  []api.Withdrawal
	Paused       bool

	images map[string][]sites.Image // by the ID of the rollout
}

// A sight is a site after one command. It is immutable.
type sight struct {
	contents
	orders
	at   time.Time
	pods *sites.Set
}

// watch records a sight now, and after each command of the site.
func (m *model) watch(s *modelSite) {
	revisions := sites.NewRevisions(s.Meta, "CentreRevision")
	readOrders := func() orders {
		o := orders{images: map[string][]sites.Image{}}
		err := record.Kind[orders]("CentreLedger").Load(s.Meta.DB, "", "own", &o)
		for _, r := range o.DesiredState.Rollouts {
			if err == nil {
				o.images[r.ID], err = revisions.Images(r.Revision, r.Attached)
			}
		}
		if err != nil {
			m.T.Errorf("the ledger of %s: %v", s.Name, err)
		}
		return o
	}
	generation := s.Meta.ResourceGeneration()
	s.latest = sight{contents: contentsOf(s.Registry), orders: readOrders()}
	s.owners.before = s.latest
	s.Watch(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if now := s.Meta.ResourceGeneration(); now != generation {
			generation = now
			s.latest.orders = readOrders()
		} else {
			s.latest.contents = contentsOf(s.Registry)
		}
		s.latest.at = m.Now()
		s.latest.pods = s.Pods.Load()
		s.sights = append(s.sights, s.latest)
	})
}

func (s *modelSite) takeSights() (all []sight) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, s.sights = s.sights, nil
	return all
}

func (s *modelSite) now() sight {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest
}

func withdraws(all []api.Withdrawal, ref sites.Ref) bool {
	return slices.ContainsFunc(all, func(w api.Withdrawal) bool {
		return !w.Lifted && w.Repository == ref.Repository && w.Digest == ref.Digest
	})
}
