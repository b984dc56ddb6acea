package keep_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
)

// A repository names all its images.
type repository meta.RepoName

func (r repository) Manifest(repo meta.RepoName, _ digest.Digest) bool { return repository(repo) == r }

func (r repository) Tag(repo meta.RepoName, _ meta.Tag) bool { return repository(repo) == r }

// Each of the sources names a repository of its own.
type sources struct {
	keep.Kubernetes
	keep.Rollouts
	faults map[string]error
}

func (s sources) InUse(context.Context, time.Duration) (u meta.InUse, stale, err error) {
	return repository("used"), s.faults["stale"], s.faults["cluster"]
}

func (s sources) Needed(context.Context) (u meta.InUse, stale, err error) {
	return repository("needed"), s.faults["stale"], s.faults["cluster"]
}

func (s sources) PruneGuard(time.Duration) keep.Guard     { return s.guard("used") }
func (s sources) RetentionGuard(time.Duration) keep.Guard { return s.guard("needed") }

func (s sources) guard(r repository) keep.Guard {
	return func(context.Context) (meta.InUse, error) {
		return r, errors.Join(s.faults["stale"], s.faults["cluster"])
	}
}

func (s sources) OfRollouts() (meta.InUse, error) {
	return repository("rollout"), s.faults["rollout"]
}

func TestWhatEachDeletionKeeps(t *testing.T) {
	mirrors, d := mirrorsOf(t), digest.FromString("an image")
	for _, fault := range []string{"none", "cluster", "stale", "rollout", "graph", "scan", "part"} {
		s := sources{faults: map[string]error{fault: errors.New(fault)}}
		l := keep.List{Kubernetes: s, Rollouts: s, GraphData: func() (meta.RepoName, digest.Digest, error) {
			return "graph", d, s.faults["graph"]
		}}
		l.Mirrors = mirrors
		l.ScanDatabase = func() (meta.RepoName, digest.Digest, error) { return "scan", d, s.faults["scan"] }
		l.Components = func(keep.Search) keep.Guard {
			return func(context.Context) (meta.InUse, error) { return repository("part"), s.faults["part"] }
		}
		guard := func(job keep.Job) keep.Guard { return l.Guard(keep.Query{Job: job}) }
		for name, c := range map[string]struct {
			guard            keep.Guard
			keeps, stoppedBy string
		}{
			"pruning":    {guard(keep.Pruning), "used rollout graph scan part", "cluster stale rollout graph scan part"},
			"eviction":   {l.FromEviction, "used rollout graph scan", "cluster stale rollout graph scan"},
			"retention":  {guard(keep.Retention), "needed rollout graph scan part", "cluster stale rollout graph scan part"},
			"strictest":  {guard(keep.StrictestPruning), "part", "part"},
			"collection": {l.FromCollection, "used rollout", "cluster rollout"},
			"deletion":   {l.FromDeletion, "needed", "cluster"},
		} {
			kept, err := c.guard(t.Context())
			if (err != nil) != strings.Contains(c.stoppedBy, fault) {
				t.Errorf("%s with fault %s: error %v", name, fault, err)
			}
			for _, repo := range []meta.RepoName{"used", "needed", "rollout", "graph", "scan", "part", "other"} {
				if want := strings.Contains(c.keeps, string(repo)); err == nil && kept.Manifest(repo, d) != want {
					t.Errorf("%s with fault %s: keeps %s is not %t", name, fault, repo, want)
				}
			}
		}
	}
}
