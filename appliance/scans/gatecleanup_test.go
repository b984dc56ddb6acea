package scans_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/clock"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/images/edit"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/storage/gc"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// buildsRepo gets a new tag for each push. In the other repositories of the model, the tag latest moves.
const buildsRepo = "prod/b"

// noUsers is a Kubernetes cluster without pods, and a registry without rollouts.
type noUsers struct {
	keep.Kubernetes
	keep.Rollouts
}

func nothingInUse(context.Context) (meta.InUse, error) { return nil, nil }

func (noUsers) PruneGuard(time.Duration) keep.Guard     { return nothingInUse }
func (noUsers) RetentionGuard(time.Duration) keep.Guard { return nothingInUse }
func (noUsers) OfRollouts() (meta.InUse, error)         { return nil, nil }

func (m *gateModel) keepList() (*keep.List, *objects.Objects) {
	settings := new(config.Live)
	settings.Set(config.Config{})
	stored := objects.New(objects.Config{
		Meta: m.store, Live: settings, Kubernetes: struct{ objects.Kubernetes }{}, Now: time.Now,
	})
	return &keep.List{
		Kubernetes: noUsers{}, Rollouts: noUsers{}, GraphData: stored.GraphData, ScanDatabase: stored.ScanDatabase,
		Components: func(keep.Search) keep.Guard { return nothingInUse },
		Mirrors:    keep.Mirrors{Meta: m.store, Effective: stored.Effective},
	}, stored
}

// retain runs the real retention with a count.
func (m *gateModel) retain() {
	var builds []digest.Digest
	for n := m.builds; n > 0; n-- {
		if tag, err := m.store.ResolveTag(buildsRepo, meta.Tag(fmt.Sprint("build-", n))); err == nil {
			builds = append(builds, tag.Digest)
		}
	}
	rules := []resource.RetentionRule{
		{Newest: pick(m.random, 1, 2), Repos: []string{buildsRepo}, Tag: func(string) bool { return true }},
	}
	list, _ := m.keepList()
	editor := edit.New(edit.Config{
		Meta: m.store, Log: m.cfg.Log, Now: time.Now, Keep: list,
		Audit:      func(*http.Request, registry.Event) {},
		Confirm:    func(context.Context) error { return nil },
		ClockWrong: func() error { return nil },
		Grace:      func() time.Duration { return time.Hour },
		ReadOnly:   func() bool { return false },
		Rules:      func() ([]resource.RetentionRule, error) { return rules, nil },
	})
	_, err := editor.Retain(new(http.Request).WithContext(m.Context()), api.RetentionRequest{}, "rule")
	m.must(err)
	m.checkCleanup(map[meta.RepoName][]digest.Digest{buildsRepo: builds})
}

// prune runs the real pruner.
func (m *gateModel) prune() {
	revisions := map[meta.RepoName][]digest.Digest{}
	for _, repo := range []meta.RepoName{"prod/a", "lab/a"} {
		if _, err := m.store.ResolveTag(repo, "latest"); meta.Absent(err) {
			continue
		}
		history, err := m.store.History(repo, "latest")
		m.must(err)
		for _, e := range history {
			if e.Change != meta.ChangeDelete {
				revisions[repo] = append(revisions[repo], e.Digest)
			}
		}
	}
	began, nodes := time.Now(), new(cluster.Cluster)
	now := clock.New(func() (time.Time, time.Duration) { return time.Now(), time.Since(began) }, time.Time{})
	now.Follow(m.store.DB, false)
	nodes.Clock = &cluster.Clock{Clock: now}
	list, stored := m.keepList()
	pruner := gc.New(gc.Config{Log: m.cfg.Log, Cluster: nodes, Objects: stored, Meta: m.store, Keep: list})
	q := api.PruneRequest{KeepTagRevisions: new(m.random.IntN(3)), KeepYoungerThan: new(time.Duration)}
	_, err := pruner.Prune(m.Context(), q, "rule")
	m.must(err)
	m.checkCleanup(revisions)
}

// checkCleanup checks law 5, and notes the deletions. counted has the images that the rule has counted, newest first.
func (m *gateModel) checkCleanup(counted map[meta.RepoName][]digest.Digest) {
	running := map[modelImage]bool{}
	for at, i := range m.images {
		running[i.modelImage] = i.served && !i.deleted && !m.blocked[i.digest]
		_, _, err := m.store.StatManifest(i.repo, i.digest)
		m.images[at].deleted = meta.Absent(err)
	}
	for _, repo := range slices.Sorted(maps.Keys(counted)) {
		images := counted[repo]
		last := slices.IndexFunc(images, func(d digest.Digest) bool { return running[modelImage{repo, d}] })
		pullable := func(d digest.Digest) bool { return m.pull(fmt.Sprint(repo, "@", d)).Code == http.StatusOK }
		if last >= 0 && !slices.ContainsFunc(images[:last+1], pullable) {
			m.Fatalf("%s@%s is deleted, and no newer image can be pulled; steps: %s", repo, images[last], m.trace)
		}
	}
}
