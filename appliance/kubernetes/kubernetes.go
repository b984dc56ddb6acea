package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/opencontainers/go-digest"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/storage"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/disruption"
	"skerry.dev/skerry/kube/imagestream"
	kubeoperator "skerry.dev/skerry/kube/operator"
	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/kube/standby"
	"skerry.dev/skerry/kube/trigger"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
)

// Config has what an [Integration] needs. All fields are required.
type Config struct {
	Dir     *datadir.Dir
	Log     *slog.Logger
	Cluster *cluster.Cluster
	Objects *objects.Objects
	Storage *storage.Store
	Meta    *meta.Store

	// MayTag is that of [imagestream.Config].
	MayTag imagestream.TagCheck
	// Import imports a tag of an image stream from its upstream.
	Import func(ctx context.Context, repo meta.RepoName, tag meta.Tag) error
	// Lacks returns why an image of a stream cannot be pulled, or "". After an error, that is unknown.
	Lacks func(ctx context.Context, repo meta.RepoName, found imagestream.Found) (why string, err error)
	// Busy reports whether clients keep this node busy.
	Busy func() bool
	// CA returns the certificate of the registry's own CA, or nil if there is none.
	CA func() []byte
	// ServiceCA returns the certificate of the authority for [kube.Cluster.ServiceName].
	ServiceCA func() ([]byte, error)
	// Verifier returns a function that reports whether a known key has made a GPG signature of the release d.
	Verifier func() (func(signature []byte, d digest.Digest) bool, error)
}

// An Integration connects the registry with its Kubernetes cluster. A node without a cluster has an Integration as
// well, because it learns from the leader which images are in use. It is safe for concurrent use.
type Integration struct {
	Config
	kube     *kube.Cluster       // nil without a Kubernetes cluster
	triggers *trigger.Controller // nil if kube is nil
	usage    *usage.Watch        // nil if kube is nil
	pods     *disruption.Guard   // nil unless this node is a pod
	standby  *standby.Watch      // nil unless this node replaces OpenShift's registry
	owners   *owner.Owners       // nil if kube is nil
	streams  imagestream.Streams // zero if kube is nil
	pulls    *imagestream.Pulls  // nil if kube is nil
	metrics  *imagestream.Metrics
}

// Find returns the Kubernetes cluster in the settings, or the one in which this process is a pod. It returns nil if
// there is none.
func Find(s config.Config, version string, now func() time.Time, log *slog.Logger) (*kube.Cluster, error) {
	if s.Isolated {
		return nil, nil //nolint:nilnil // it has none
	}
	cfg := kube.Config{Kubeconfig: s.Kubeconfig, UserAgent: "skerry/" + version, Log: log, Now: now, Network: s.Network}
	if s.Zone == "" {
		cfg.Host, _ = os.Hostname() // without a host name, the zone stays unknown
	}
	c, err := kube.Find(cfg)
	if errors.Is(err, kube.ErrNone) {
		return nil, nil //nolint:nilnil // most nodes have none
	}
	if err != nil {
		return nil, fmt.Errorf("find the Kubernetes cluster: %w", err)
	}
	return c, nil
}

// New returns an Integration with the Kubernetes cluster in cfg.Cluster, if there is one.
func New(cfg Config) *Integration {
	i := &Integration{Config: cfg, kube: cfg.Cluster.Kube, metrics: imagestream.NewMetrics()}
	if i.kube != nil {
		i.owners = owner.New(owner.Config{
			Cluster: i.kube, Meta: i.Meta, Confirm: i.Cluster.Confirm, Log: i.Log,
			Returned: func(ctx context.Context, namespace string) error { return imagestream.Retry(ctx, i.Meta, namespace) },
			Now:      i.Cluster.Clock.Now, Replacing: i.Objects.SuspendTeamPolicies,
		})
		i.streams = imagestream.Streams{Cluster: i.kube, Meta: i.Meta, Owners: i.owners, Ours: i.Objects.Ours}
		i.pulls = imagestream.NewPulls(i.streams)
		i.standby = standby.New(i.kube, i.kube.Pod())
		i.pods = i.newGuard()
		i.usage = usage.NewWatch(i.kube)
		i.triggers = trigger.New(trigger.Config{
			Cluster: i.kube, Tags: tagReader{i.Meta.DB}, Hosts: i.Objects.ImageHosts, Log: i.Log,
		})
	}
	return i
}

// Run works with the Kubernetes cluster until ctx ends.
func (i *Integration) Run(ctx context.Context) error {
	if i.kube == nil {
		return i.Cluster.WhileLeading(ctx, i.forgetStreams)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return i.kube.Run(ctx) })
	g.Go(func() error { return i.pulls.Run(ctx) })
	g.Go(func() error { return i.standby.Run(ctx) })
	if i.pods != nil {
		g.Go(func() error { return i.pods.Run(ctx) })
	}
	operator := kubeoperator.Config{
		Cluster: i.kube, Registry: i.Registry(), Standby: i.standby, Data: i.Dir.Origin, Log: i.Log,
	}
	g.Go(func() error { return kubeoperator.ReportLeaderless(ctx, operator, i.leaderless) })
	// The leader runs these jobs for all nodes.
	fromCluster := kubeoperator.New(operator)
	g.Go(func() error {
		return i.Cluster.WhileLeading(ctx, i.keepStreams, i.keepLimits, i.triggers.Run, i.usage.Run, fromCluster.Run,
			i.trustService, i.owners.Run)
	})
	return g.Wait()
}

// leaderless reports whether this node is a member of a cluster, and knows no leader.
func (i *Integration) leaderless() bool {
	return i.Cluster.Facts().Leaderless
}

// Status returns the state of the connection to the Kubernetes cluster, or nil if there is none.
func (i *Integration) Status() *api.KubernetesStatus {
	if i.kube == nil {
		return nil
	}
	s, inUse := i.kube.Status(), i.InUseStatus()
	status := &api.KubernetesStatus{
		Server: s.Server, Source: s.Source, Version: s.Version, Error: s.Error, KeysError: s.Keys,
		ZoneError: s.Zone, ImagesInUse: inUse.Images, InUseError: inUse.Unknown, InUseStale: inUse.Stale,
		Pods: i.podsStatus(), ProjectsError: s.Projects,
	}
	hosts, err := i.Objects.ImageHosts()
	if len(hosts) > 0 {
		status.ImageHost = hosts[0]
	}
	if s.Error == "" {
		status.TriggersError = i.TriggersError()
		if err != nil {
			status.TriggersError = err.Error()
		}
	}
	return status
}

// TriggersError returns why workloads may not follow their tags, or "". If this node does not lead, the result is that
// of the leader at the last poll.
func (i *Integration) TriggersError() string {
	if i.kube == nil {
		return ""
	}
	if err := i.triggers.Err(); err != nil {
		return err.Error()
	}
	now, _ := i.Cluster.Node.Leadership()
	leader, err := i.Meta.Node(now.Leader.ID)
	if now.Leading || err != nil { // a missing leader has its own finding
		return ""
	}
	seen, _ := i.Cluster.LastStatus(leader.ID)
	return seen.TriggersError
}

// Auth returns the users of the Kubernetes cluster for logins, or nil if there is no cluster.
func (i *Integration) Auth() auth.Kubernetes {
	if i.kube == nil {
		return nil
	}
	return userVerifier{i.kube, i.owners, i.Meta.DB}
}

// Collectors returns the metrics of image streams.
func (i *Integration) Collectors() []prometheus.Collector {
	return append(i.metrics.Collectors(), i.waitingChanges())
}
