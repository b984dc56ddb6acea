package gc_test

import (
	"context"
	"fmt"
	"log/slog"
	mathrand "math/rand/v2"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/clock"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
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
	dir      *datadir.Dir
	store    *meta.Store
	untagged digest.Digest
	gc       *gc.Collector
	editor   *edit.Editor
	stop     func()

	follower    atomic.Bool
	hangs       atomic.Bool  // runs last until the stop
	unreachable atomic.Bool  // the Kubernetes cluster
	clockStep   atomic.Int64 // of the wall clock, as a time.Duration
	runs        atomic.Int64 // of both jobs
}

func startNode(t *testing.T) *node {
	n := &node{t: t, store: metatest.Open(t)}
	var err error
	n.dir, err = datadir.Open(t.TempDir())
	n.must(err)
	t.Cleanup(func() { _ = n.dir.Close() })
	n.setSuspended(false)
	n.apply(resource.RetentionKind, `{"rules": [{"repositories": ["*"], "tags": ["*"],
		"keep": {"mostRecentlyPushedCount": 1}}]}`)
	n.untagged = n.push()
	n.push("old")
	n.push("new")
	n.start()
	t.Cleanup(func() { n.stop() })
	return n
}

// start starts a process. Its rules are those of an earlier version, until a run is recorded.
func (n *node) start() {
	began := time.Now()
	c := clock.New(func() (time.Time, time.Duration) {
		return time.Now().Add(time.Duration(n.clockStep.Load())), time.Since(began)
	}, time.Time{})
	c.Follow(n.store.DB, false)
	log := slog.New(slog.DiscardHandler)
	live := new(config.Live)
	live.Set(config.Config{CollectFirst: 10 * time.Minute})
	o := objects.New(objects.Config{Live: live, Meta: n.store})
	kept := &keep.List{Kubernetes: n, Rollouts: n, GraphData: o.GraphData, ScanDatabase: o.ScanDatabase}
	kept.Mirrors = keep.Mirrors{Meta: n.store, Effective: o.Effective}
	kept.Started = began
	kept.Components = func(keep.Search) keep.Guard {
		return func(context.Context) (meta.InUse, error) { return nil, nil }
	}
	editor := edit.New(edit.Config{
		Meta: n.store, Log: log, Now: c.Now, ClockWrong: c.Wrong, Rules: o.RetentionRules,
		Keep:     kept,
		Audit:    func(*http.Request, registry.Event) {},
		Confirm:  func(context.Context) error { return nil },
		Grace:    func() time.Duration { return day },
		Retained: func(ctx context.Context, err error) { n.gc.Retained(ctx, err) },
		ReadOnly: o.ReadOnly,
	})
	n.editor = editor
	nodes := new(cluster.Cluster)
	nodes.Clock = &cluster.Clock{Clock: c}
	n.gc = gc.New(gc.Config{
		Live: live, Log: log, Cluster: nodes, Objects: o, Meta: n.store, Keep: kept, Retain: editor.Retain, Dir: n.dir,
	})
	ctx, cancel := context.WithCancel(n.t.Context())
	leading := func() bool { return !n.follower.Load() }
	var loops errgroup.Group
	loops.Go(func() error { return n.gc.RunPruning(ctx, leading) })
	loops.Go(func() error { return n.gc.RunRetention(ctx, leading) })
	loops.Go(func() error { return n.gc.RunRecords(ctx, leading) })
	n.stop = func() {
		cancel()
		n.must(loops.Wait())
	}
	synctest.Wait()
}

func (n *node) switchOff(d time.Duration) {
	n.stop()
	wait.For(n.t.Context(), d)
	n.start()
}

// recordRuns does what the first rule of each job does.
func (n *node) recordRuns(at time.Time) {
	n.must(n.gc.Objects.RecordRun(n.t.Context(), objects.PrunerJob, at))
	n.must(n.gc.Objects.RecordRun(n.t.Context(), objects.RetentionJob, at))
}

func (n *node) wantWarnings(want int) {
	n.t.Helper()
	if got := n.gc.MissedRuns(); len(got) != want {
		n.t.Errorf("warnings: %v, want %d", got, want)
	}
}

func (*node) OfRollouts() (meta.InUse, error) { return nil, nil }

func (n *node) RetentionGuard(young time.Duration) keep.Guard { return n.PruneGuard(young) }

func (n *node) PruneGuard(time.Duration) keep.Guard {
	n.runs.Add(1)
	return func(ctx context.Context) (meta.InUse, error) {
		if n.hangs.Load() {
			<-ctx.Done()
			return nil, ctx.Err()
		}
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
		"deletes nothing in read-only mode": func(n *node) {
			n.gc.Live.Set(config.Config{ReadOnly: true})
			n.after(day+time.Hour, nothing)
			n.gc.Live.Set(config.Config{})
			n.after(day, both)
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

func TestMissedRuns(t *testing.T) {
	var nothing outcome
	both := outcome{untagged: true, oldTag: true}
	for name, story := range map[string]func(*node){
		"start once, after NTP has had its time": func(n *node) {
			n.recordRuns(time.Now())
			n.switchOff(3*day + 8*time.Hour)
			n.after(9*time.Minute, nothing)
			n.wantWarnings(0)
			p, err := n.gc.Objects.Pruner()
			n.must(err)
			if left := time.Until(n.gc.NextRun(objects.RetentionJob, p)); left <= 0 || left > 2*time.Minute {
				n.t.Errorf("the status expects the next run in %s", left)
			}
			n.after(2*time.Minute, both)
			n.switchOff(time.Hour)
			n.after(time.Hour, both)
			n.wantRuns(2)
		},
		"wait for a wrong clock": func(n *node) {
			n.recordRuns(time.Now())
			n.switchOff(day + 8*time.Hour)
			n.clockStep.Store(int64(3 * day))
			n.after(2*time.Hour, nothing)
			n.wantRuns(0)
			n.clockStep.Store(0)
			n.after(time.Minute, both)
		},
		"start on a new leader": func(n *node) {
			n.recordRuns(time.Now())
			n.follower.Store(true)
			n.after(day+time.Hour, nothing)
			n.follower.Store(false)
			n.after(time.Minute, both)
		},
		"a future record counts as now": func(n *node) {
			n.recordRuns(time.Now().Add(1000 * day))
			n.after(time.Hour, nothing)
			n.switchOff(day)
			n.after(time.Hour, both)
		},
		"wait for a manual run after an upgrade": func(n *node) {
			n.wantWarnings(0)
			n.switchOff(day + 8*time.Hour)
			n.after(time.Hour, nothing)
			for _, q := range []api.PruneRequest{{DryRun: true}, {KeepYoungerThan: new(9 * day)}, {}} {
				n.wantWarnings(2)
				_, err := n.gc.Prune(n.t.Context(), q, "admin")
				n.must(err)
			}
			n.wantWarnings(1)
			_, err := n.gc.Retain(new(http.Request), api.RetentionRequest{}, "admin")
			n.must(err)
			n.wantWarnings(0)
			n.runs.Store(0)
			n.switchOff(day)
			n.after(time.Hour, both)
			n.wantRuns(2)
		},
		"do not undo a restore": func(n *node) {
			n.recordRuns(time.Now())
			n.must(n.store.EndEpoch(n.t.Context(), time.Now()))
			n.switchOff(day + 8*time.Hour)
			n.after(time.Hour, nothing)
			n.wantWarnings(0)
			n.after(15*time.Hour, both)
		},
		"a date that does not exist is never due": func(n *node) {
			n.apply(resource.PrunerKind, `{"schedule": "0 0 30 2 *"}`)
			n.after(2*time.Hour, nothing)
			n.wantWarnings(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(startNode(t)) })
		})
	}
}

// In each hour, the node is on or off. It must run in its first hour of a day, once it has been on at a midnight.
func TestRandomDowntimesAgreeWithAModel(t *testing.T) {
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			random := mathrand.New(mathrand.NewPCG(seed, 0))
			n := startNode(t)
			wait.For(t.Context(), 30*time.Minute)
			var runs int64
			owed := false
			for hour := 1; hour < 10*24; hour++ {
				midnight := hour%24 == 0
				owed = owed || midnight
				if random.IntN(4) > 0 {
					n.switchOff(time.Hour)
					continue
				}
				wait.For(t.Context(), time.Hour)
				synctest.Wait()
				if midnight || owed && runs > 0 {
					runs, owed = runs+2, false
				}
				if got, warned := n.runs.Load(), n.gc.MissedRuns() != nil; got != runs || warned != owed {
					t.Fatalf("seed %d, hour %d: %d runs, warned = %t; want %d, %t", seed, hour, got, warned, runs, owed)
				}
			}
		})
	}
}

func TestScheduledRunsPassTheirGraceToEachDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t)
		n.gc.Live.Set(config.Config{Grace: 4 * day}) // the store has one day
		n.after(3*day, outcome{untagged: true, oldTag: true})
		deleted, err := n.store.Deleted(repo)
		if len(deleted) != 2 {
			t.Errorf("after two days, %v can be restored: %v", deleted, err)
		}
	})
}

// dieInRuns lets both jobs begin, and starts again with the files that a killed process leaves.
func (n *node) dieInRuns() {
	n.hangs.Store(true)
	n.after(12*time.Minute, outcome{})
	left := map[string]string{}
	for _, name := range []string{datadir.Unfinished + "pruner", datadir.Unfinished + "retention"} {
		text, err := os.ReadFile(n.dir.Join(name))
		n.must(err)
		left[name] = string(text)
	}

	n.stop()
	for name, text := range left {
		n.must(n.dir.Write(name, text))
	}
	n.hangs.Store(false)
	n.start()
}

func TestFatalRunsWaitForTheirNextTime(t *testing.T) {
	both := outcome{untagged: true, oldTag: true}
	for name, story := range map[string]func(*node){
		"on at night": func(n *node) { n.after(16*time.Hour, both) },
		"off at night": func(n *node) {
			n.switchOff(day)
			n.after(time.Hour, both)
		},
		"another leader succeeds": func(n *node) {
			n.recordRuns(time.Now())
			n.after(time.Hour, outcome{})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := startNode(t)
			n.recordRuns(time.Now())
			n.switchOff(day + 8*time.Hour)
			n.dieInRuns()
			n.dieInRuns()
			n.after(time.Hour, outcome{})
			if got := n.gc.FailedRuns(); len(got) != 2 {
				t.Errorf("%s: after two deaths: %v", name, got)
			}

			story(n)
			if got := n.gc.FailedRuns(); len(got) != 0 {
				t.Errorf("%s: after a success: %v", name, got)
			}
		})
	}
}
