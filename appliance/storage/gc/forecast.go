package gc

import (
	"context"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// forecastMax is how many manifests the status names.
	forecastMax = 10
	// forecastLarge is the number of tags and manifests from which a forecast is reused, because it reads them all.
	forecastLarge = 5000
	// A forecast is reused for forecastAge at most, and for one log entry per forecastShare tags and manifests.
	forecastAge, forecastShare = time.Hour, 20
)

// pruneForecast is the forecast of the pruner's next run.
type pruneForecast struct {
	mu    wait.Mutex // held while the forecast is computed, because other callers need the result, too
	known api.PruningStatus
	basis forecastBasis
}

// A forecastBasis has the circumstances of a forecast.
type forecastBasis struct {
	at         time.Time
	contents   meta.Stats
	rules      uint64    // the version of the ImagePruner
	last, next time.Time // runs of the pruner
}

// holds reports whether a forecast with this basis may be shown now. Fewer manifests may be the work of a pruner on
// another node.
func (b forecastBasis) holds(now forecastBasis) bool {
	size := b.contents.Tags + b.contents.Manifests
	return size >= forecastLarge && now.at.Sub(b.at) < forecastAge &&
		now.rules == b.rules && now.last.Equal(b.last) && now.next.Equal(b.next) &&
		now.contents.Manifests >= b.contents.Manifests &&
		now.contents.AppliedIndex-b.contents.AppliedIndex < uint64(size/forecastShare)
}

// PruningStatus returns the rules of the scheduled pruner, and what its next run will delete.
func (g *Collector) PruningStatus(ctx context.Context) (s api.PruningStatus) {
	k, _ := resource.KindOf(resource.PrunerKind)
	r, err := g.Objects.Get(k, resource.SingleName)
	var p resource.Pruner
	if err == nil {
		p, err = resource.ReadPruner(r.Doc)
	}
	if err != nil {
		return api.PruningStatus{Error: err.Error()}
	}
	s = api.PruningStatus{
		Active: !p.Suspend, Unset: p.Unset, KeepTagRevisions: p.KeepTagRevisions, KeepYoungerThan: p.KeepYoungerThan.String(),
		Retention: g.retentionStatus(p),
	}
	if p.Suspend {
		return s
	}
	next := g.NextRun(objects.PrunerJob, p)
	s.Next = &next
	return g.addRecentForecast(ctx, s, r.Version)
}

// addRecentForecast is addForecast, but may reuse a result. It always checks whether the pruner can run (I15).
func (g *Collector) addRecentForecast(ctx context.Context, s api.PruningStatus, rules uint64) api.PruningStatus {
	f := &g.Pruned.next
	f.mu.Lock()
	defer f.mu.Unlock()
	contents, err := g.Meta.Stats()
	now := forecastBasis{at: time.Now(), contents: contents, rules: rules, last: g.Pruned.Get().At, next: *s.Next}
	if err != nil || f.known.Error != "" || !f.basis.holds(now) {
		f.known, f.basis = g.addForecast(ctx, s), now
		return f.known
	}
	if _, err := g.retention(ctx, api.PruneRequest{DryRun: true}); err != nil {
		s.Error = err.Error()
		return s
	}
	s.Revisions, s.Manifests, s.Images = f.known.Revisions, f.known.Manifests, f.known.Images
	s.Counted = g.Cluster.Clock.Now().Add(-now.at.Sub(f.basis.at))
	return s
}

// addForecast adds to s what the next run would delete if nothing changed until then.
func (g *Collector) addForecast(ctx context.Context, s api.PruningStatus) api.PruningStatus {
	rules, err := g.retention(ctx, api.PruneRequest{DryRun: true})
	var report meta.PruneReport
	if err == nil {
		rules.At = *s.Next
		report, err = g.pruneOnce(ctx, rules, keep.Query{Job: keep.Pruning}, nil)
	}
	if err != nil {
		s.Error = err.Error()
	}
	s.Revisions = len(report.Revisions)
	s.Manifests = len(report.Manifests)
	for _, m := range report.Manifests[:min(forecastMax, len(report.Manifests))] {
		s.Images = append(s.Images, string(m.Repo)+"@"+m.Digest.String())
	}
	return s
}
