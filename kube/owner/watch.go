package owner

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const (
	// begunKind is the kind of the record that all repositories of earlier releases have an owner.
	begunKind record.Kind[struct{}] = "NamespaceOwnersBegun"

	begunName = "cluster"

	workersMax = 4
	// gatherFor is the pause between two searches for new repositories.
	gatherFor = 200 * time.Millisecond
	// beginAgain is the pause after a failure to give the existing repositories an owner.
	beginAgain = 5 * time.Second
	// tidyEvery is how often locks, and the records of deleted projects, are checked again.
	tidyEvery = 10 * time.Minute
)

// A namespaceWatcher updates the records of namespaces that change or get a repository.
type namespaceWatcher struct {
	*Owners
	states    *kube.Informer[namespaceState]
	deletions *kube.Queue[deletion]
	due       *kube.Queue[string]
}

// Run records owners until ctx ends, for the repositories that no user of the cluster has touched. Only the leader must
// call it.
func (o *Owners) Run(ctx context.Context) error {
	o.Cluster.WhileServed(ctx, kube.StreamsGroup, func(ctx context.Context) {
		err := o.begin(ctx)
		if err != nil && ctx.Err() == nil {
			o.Log.WarnContext(ctx, "owners of repositories not recorded", "err", err)
		}
		for ; err != nil; err = o.begin(ctx) {
			if !wait.For(ctx, beginAgain) {
				return
			}
		}
		w := &namespaceWatcher{Owners: o}
		w.due = kube.NewQueue(o.Cluster, w.check)
		w.deletions = kube.NewQueue(o.Cluster, w.recordDeletion)
		w.states = kube.NewInformer(o.Cluster, namespaces(), stateOf, w.changed)
		var g errgroup.Group
		g.Go(func() error { return w.states.Run(ctx) })
		g.Go(func() error { return w.deletions.Run(ctx, 1) })
		g.Go(func() error { return w.due.Run(ctx, workersMax) })
		w.followRepositories(ctx)
		_ = g.Wait() // all return nil
	})
	return nil
}

func namespaces() kube.Resource { return kube.Resource{Version: "v1", Resource: "namespaces"} }

// begin gives the existing repositories to the present projects, once. A repository without a project may be that of a
// deleted one, so it is locked against all later projects.
func (o *Owners) begin(ctx context.Context) error {
	if _, err := begunKind.Stored(o.Meta.DB, "", begunName); !errors.Is(err, meta.ErrNotFound) {
		return err
	}
	if err := o.Problem(ctx); err != nil {
		return err
	}
	repos, err := o.Meta.RepositoriesAfter(0)
	if err != nil {
		return err
	}
	lockOrphans := func(recorded, present project) project {
		if recorded.UID == "" && present.UID == "" {
			return project{UID: Unknown}
		}
		return recorded
	}
	for namespace := range namespacesOf(repos) {
		if _, err := o.update(ctx, namespace, lockOrphans); err != nil {
			return err
		}
	}
	return begunKind.Put(ctx, o.Meta, "", begunName, struct{}{})
}

// namespacesOf returns the namespaces of repositories, without those that no project can have.
func namespacesOf(repos []meta.Numbered) map[string]bool {
	all := map[string]bool{}
	for _, r := range repos {
		if name := r.Name.Namespace(); kube.IsNamespaceName(name) {
			all[name] = true
		}
	}
	return all
}

// followRepositories queues the namespace of each repository, until ctx ends.
func (w *namespaceWatcher) followRepositories(ctx context.Context) {
	for last := uint32(0); wait.For(ctx, gatherFor); {
		changed := w.Meta.Changed()
		repos, err := w.Meta.RepositoriesAfter(last)
		if err != nil {
			w.Log.WarnContext(ctx, "cannot list new repositories", "err", err)
		}
		for namespace := range namespacesOf(repos) {
			w.due.Add(namespace)
		}
		if len(repos) > 0 {
			last = repos[len(repos)-1].Number
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// check updates the record of a namespace, or deletes it if nothing is left. It asks the cluster only if that is due.
func (w *namespaceWatcher) check(ctx context.Context, namespace string) error {
	repos, err := w.repositories(namespace)
	if err != nil {
		return err
	}
	d, err := readRecord(w.Meta.DB, namespace)
	if err != nil {
		return err
	}
	state, exists := w.states.Get(kube.Name{Name: namespace})
	switch {
	case d.version == 0 && len(repos) == 0, exists && state.uid == d.Owner.UID && len(d.Locks) == 0:
		return nil
	case !exists && len(repos) == 0:
		return recordKind.Delete(ctx, w.Meta, "", namespace)
	}
	w.due.AddAfter(namespace, tidyEvery)
	if exists || d.Owner.UID == "" { // the watch may not show a new project yet
		_, err = w.update(ctx, namespace, noOverride)
	}
	return err
}
