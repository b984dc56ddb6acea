package importer

import (
	"context"
	"sync"

	"github.com/opencontainers/go-digest"
	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// An Importer copies images of other registries into this one: on request, and as the Upstream objects demand.
type Importer struct {
	Config
	admission *admission.Checker
	storing   wait.Locks[manifestKey]
	downloads wait.Locks[downloadKey]
	fetches   runningFetches
	hiding    sync.Map                          // from a registry to the time.Time at which its list last lacked a tag
	listed    lru.Cache[string, referrersState] // by [originSource.key]
	failures  prometheus.Counter
}

type manifestKey struct {
	repo   meta.RepoName
	digest digest.Digest
}

// A downloadKey has the priority, because an import must not wait for a mirror whose link is closed.
type downloadKey struct {
	registry string
	digest   digest.Digest
	use      remote.Priority
}

var (
	_ api.ImportOperator = (*Importer)(nil)
	_ api.MirrorOperator = (*Importer)(nil)
)

// New returns an Importer. It starts nothing; [Importer.Run] does.
func New(cfg Config) *Importer {
	failures := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "skerry_mirror_failures_total",
		Help: "Mirror runs that did not bring a repository up to date.",
	})
	return &Importer{
		Config: cfg, admission: admission.New(cfg.Meta.DB), listed: lru.New[string, referrersState](listedMax),
		failures: failures,
	}
}

// Run keeps the mirrored repositories of the Upstream objects up to date, until ctx ends. Only the leader does this.
func (im *Importer) Run(ctx context.Context) error {
	return im.Cluster.WhileLeading(ctx, im.mirrorLoop)
}

// Collectors returns the metrics of mirrors.
func (im *Importer) Collectors() []prometheus.Collector { return []prometheus.Collector{im.failures} }
