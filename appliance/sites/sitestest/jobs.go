package sitestest

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/clock"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/images/edit"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/storage/gc"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Jobs has the real retention and the real pruner of a registry. They share one [keep.List] with garbage collection
// and eviction. Jobs must not be used after a restore of the registry.
type Jobs struct {
	*Registry
	Keep   *keep.List
	Editor *edit.Editor
	GC     *gc.Collector

	effective atomic.Pointer[objects.Effective]
}

// NewJobs returns the jobs of a registry. pods has the images that pods use, and protect adds those of rollouts.
func (r *Registry) NewJobs(pods *atomic.Pointer[sites.Set], protect func(*sites.Set) error) *Jobs {
	j := &Jobs{Registry: r}
	r.w.Must(r.Meta.Founded(r.w.T.Context()))
	j.effective.Store(new(objects.Effective))
	var anyCluster struct{ objects.Kubernetes }
	settings := new(config.Live)
	settings.Set(config.Config{})
	stored := objects.New(objects.Config{Live: settings, Meta: r.Meta, Kubernetes: anyCluster, Now: r.w.Now})
	users := imageUsers{pods: pods, protect: protect}
	j.Keep = &keep.List{
		Kubernetes: users, Rollouts: users, GraphData: stored.GraphData, ScanDatabase: stored.ScanDatabase,
		Mirrors: keep.Mirrors{Meta: r.Meta, Effective: j.effective.Load},
		Components: func(keep.Search) keep.Guard {
			return func(context.Context) (meta.InUse, error) { return new(sites.Set), nil }
		},
	}
	log := slog.New(slog.DiscardHandler)
	began := r.w.Now()
	now := clock.New(func() (time.Time, time.Duration) { return r.w.Now(), r.w.Now().Sub(began) }, time.Time{})
	now.Follow(r.Meta.DB, false)
	j.Editor = edit.New(edit.Config{
		Meta: r.Meta, Log: log, Registry: v2Handler{r}, Auth: allowAllAuthorizer{}, Keep: j.Keep, Confirm: r.confirm,
		Now: r.w.Now, ClockWrong: now.Wrong, Rules: stored.RetentionRules, Open: r.openFile,
		Audit:    func(*http.Request, registry.Event) {},
		Grace:    func() time.Duration { return time.Hour },
		ReadOnly: func() bool { return false },
	})
	nodes := new(cluster.Cluster)
	nodes.Clock = &cluster.Clock{Clock: now}
	j.GC = gc.New(gc.Config{Log: log, Cluster: nodes, Objects: stored, Meta: r.Meta, Keep: j.Keep})
	return j
}

// Apply stores the only object of a kind. spec is JSON.
func (j *Jobs) Apply(kind, spec string) {
	doc := fmt.Appendf(nil, `{"kind":%q,"metadata":{"name":%q},"spec":%s}`, kind, resource.SingleName, spec)
	_, err := j.Meta.PutResource(j.w.T.Context(), meta.Resource{Kind: kind, Name: resource.SingleName, Doc: doc})
	j.w.Must(err)
}

// CollectGarbage runs a scheduled garbage collection.
func (j *Jobs) CollectGarbage(ctx context.Context) error {
	used, err := j.Keep.FromCollection(ctx)
	return j.Collect(ctx, meta.Collect{InUse: used, Unsure: err})
}

// allowAllAuthorizer allows every request.
type allowAllAuthorizer struct{}

// Authorize implements [registry.Authorizer].
func (allowAllAuthorizer) Authorize(http.ResponseWriter, *http.Request, ...registry.Access) (registry.Caller, error) {
	return registry.Caller{Name: User}, nil
}

// imageUsers has the sources of a [keep.List] that the jobs call. The embedded interfaces are nil.
type imageUsers struct {
	keep.Kubernetes
	keep.Rollouts
	pods    *atomic.Pointer[sites.Set]
	protect func(*sites.Set) error
}

// InUse implements [keep.Kubernetes].
func (u imageUsers) InUse(context.Context, time.Duration) (used meta.InUse, stale, err error) {
	return u.pods.Load(), nil, nil
}

// PruneGuard implements [keep.Kubernetes].
func (u imageUsers) PruneGuard(time.Duration) keep.Guard {
	return func(context.Context) (meta.InUse, error) { return u.pods.Load(), nil }
}

// RetentionGuard implements [keep.Kubernetes].
func (u imageUsers) RetentionGuard(young time.Duration) keep.Guard { return u.PruneGuard(young) }

// OfRollouts implements [keep.Rollouts].
func (u imageUsers) OfRollouts() (meta.InUse, error) {
	set := new(sites.Set)
	return set, u.protect(set)
}
