package gc_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/clock"
	"skerry.dev/skerry/appliance/images/edit"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/storage/gc"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

const (
	day  = 24 * time.Hour
	repo = "team/app"
)

// A node runs both scheduled jobs once a day on real metadata. It has an untagged image for the pruner, and an old tag
// for retention.
type node struct {
	keep.Kubernetes
	keep.Rollouts

	t        *testing.T
	store    *meta.Store
	untagged digest.Digest

	follower    atomic.Bool
	unreachable atomic.Bool  // the Kubernetes cluster
	clockStep   atomic.Int64 // of the wall clock, as a time.Duration
	runs        atomic.Int64 // of both jobs
}

func startNode(t *testing.T) *node {
	n := &node{t: t, store: metatest.Open(t)}
	n.setSuspended(false)
	n.apply(resource.RetentionKind, `{"rules": [{"repositories": ["*"], "tags": ["*"],
		"keep": {"mostRecentlyPushedCount": 1}}]}`)
	n.untagged = n.push()
	n.push("old")
	n.push("new")

	began := time.Now()
	c := clock.New(func() (time.Time, time.Duration) {
		return time.Now().Add(time.Duration(n.clockStep.Load())), time.Since(began)
	}, time.Time{})
	c.Follow(n.store.DB, false)
	log := slog.New(slog.DiscardHandler)
	var anyCluster struct{ objects.Kubernetes } // the default pruner runs only with one
	o := objects.New(objects.Config{Meta: n.store, Kubernetes: anyCluster})
	kept := &keep.List{Kubernetes: n, Rollouts: n, GraphData: o.GraphData, ScanDatabase: o.ScanDatabase}
	kept.Mirrors = keep.Mirrors{Meta: n.store, Effective: o.Effective}
	kept.Components = func(keep.Search) keep.Guard {
		return func(context.Context) (meta.InUse, error) { return nil, nil }
	}
	editor := edit.New(edit.Config{
		Meta: n.store, Log: log, Now: c.Now, ClockWrong: c.Wrong, Rules: o.RetentionRules,
		Keep:     kept,
		Audit:    func(*http.Request, registry.Event) {},
		Confirm:  func(context.Context) error { return nil },
		Grace:    func() time.Duration { return day },
		ReadOnly: func() bool { return false },
	})
	nodes := new(cluster.Cluster)
	nodes.Clock = &cluster.Clock{Clock: c}
	g := gc.New(gc.Config{Log: log, Cluster: nodes, Objects: o, Meta: n.store, Keep: kept, Retain: editor.Retain})
	leading := func() bool { return !n.follower.Load() }
	var loops errgroup.Group
	loops.Go(func() error { return g.RunPruning(t.Context(), leading) })
	loops.Go(func() error { return g.RunRetention(t.Context(), leading) })
	t.Cleanup(func() { n.must(loops.Wait()) })
	synctest.Wait()
	return n
}

func (*node) OfRollouts() (meta.InUse, error) { return nil, nil }

func (n *node) RetentionGuard(young time.Duration) keep.Guard { return n.PruneGuard(young) }

func (n *node) PruneGuard(time.Duration) keep.Guard {
	n.runs.Add(1)
	return func(context.Context) (meta.InUse, error) {
		if n.unreachable.Load() {
			return nil, usage.ErrUnknown
		}
		return nil, nil
	}
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) apply(kind, spec string) {
	doc := fmt.Appendf(nil, `{"kind": %q, "metadata": {"name": %q}, "spec": %s}`, kind, resource.SingleName, spec)
	_, err := n.store.PutResource(n.t.Context(), meta.Resource{Kind: kind, Name: resource.SingleName, Doc: doc})
	n.must(err)
}

func (n *node) setSuspended(suspend bool) {
	n.apply(resource.PrunerKind, fmt.Sprintf(`{"schedule": "TZ=UTC 0 0 * * *", "suspend": %t}`, suspend))
}

func (n *node) push(tags ...meta.Tag) digest.Digest {
	payload := fmt.Appendf(nil, `{"annotations": {"tags": "%s"}}`, tags)
	m := meta.PutManifest{
		Repo: repo, Digest: digest.FromBytes(payload), Payload: payload, Tags: tags,
		MediaType: "application/vnd.oci.image.manifest.v1+json",
	}
	n.must(n.store.PutManifest(n.t.Context(), m))
	wait.For(n.t.Context(), time.Second)
	return m.Digest
}

// An outcome is what the jobs have deleted.
type outcome struct{ untagged, oldTag bool }

// after lets time pass, and checks the outcome.
func (n *node) after(d time.Duration, want outcome) {
	n.t.Helper()
	wait.For(n.t.Context(), d)
	synctest.Wait()
	_, err := n.store.ResolveTag(repo, "new")
	n.must(err)
	_, _, errUntagged := n.store.StatManifest(repo, n.untagged)
	_, errOld := n.store.ResolveTag(repo, "old")
	if got := (outcome{meta.Absent(errUntagged), meta.Absent(errOld)}); got != want {
		n.t.Fatalf("deleted at %s: %+v, want %+v", time.Now().UTC(), got, want)
	}
}

func (n *node) wantRuns(want int64) {
	n.t.Helper()
	if got := n.runs.Load(); got != want {
		n.t.Errorf("%d runs, want %d", got, want)
	}
}

func TestScheduledDeletion(t *testing.T) {
	var nothing outcome
	both := outcome{untagged: true, oldTag: true}
	for name, story := range map[string]func(*node){
		"runs once when it is due": func(n *node) {
			n.after(day-time.Minute, nothing)
			n.after(time.Minute, both)
			n.after(day, both)
			n.wantRuns(4)
		},
		"a suspension stops only the pruner": func(n *node) {
			n.setSuspended(true)
			n.after(day+time.Hour, outcome{oldTag: true})
			n.setSuspended(false)
			n.after(time.Minute, both)
		},
		"a follower leaves the run to the leader": func(n *node) {
			n.follower.Store(true)
			n.after(day, nothing)
			n.follower.Store(false)
			n.after(day-time.Minute, nothing)
			n.after(time.Minute, both)
		},
		"waits until the images in use are known": func(n *node) {
			n.unreachable.Store(true)
			n.after(day+time.Hour, nothing)
			n.unreachable.Store(false)
			n.after(time.Minute, both)
		},
		"no run after a step forward": func(n *node) {
			n.clockStep.Store(int64(3 * day))
			n.after(day+time.Hour, nothing)
			n.wantRuns(0)
			n.clockStep.Store(0)
			n.after(time.Hour, nothing)
			n.after(day, both)
		},
		"no second run after a step back": func(n *node) {
			n.after(day, both)
			n.clockStep.Store(int64(-2 * time.Hour))
			n.after(3*time.Hour, both)
			n.wantRuns(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(startNode(t)) })
		})
	}
}
