package kube

import (
	"context"
	"maps"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/cache"
)

// A Name is the name of an object, and its namespace if it has one.
type Name = types.NamespacedName

// An Informer follows the objects of a resource, and keeps a part of each. While the API server is unavailable, it
// keeps the last known state. It is safe for concurrent use.
type Informer[T any] struct {
	cluster  *Cluster
	resource Resource
	keep     func(*unstructured.Unstructured) T
	only     func(T) bool    // nil to keep all objects
	changed  func(Change[T]) // may be nil
	listed   func()          // may be nil

	mu      sync.RWMutex // guards the rest; not held while changed is called
	known   map[Name]entry[T]
	synced  bool
	absent  bool // whether the cluster lacks the resource
	trouble error
}

// An entry is the kept part of an object.
type entry[T any] struct {
	version string // of the object
	value   T
}

// A Change is a change of an object. Objects that exist when an Informer starts are reported as new, with Unseen.
type Change[T any] struct {
	Name
	Before *T // nil if the object did not exist
	Now    *T // nil if the object was deleted
	// Unseen means that the change happened while nothing was watched. There may have been other changes in between, or
	// the cluster may have been restored from a backup.
	Unseen bool
}

// NewInformer returns an Informer that keeps the result of keep for each object. The result must not refer to the
// object itself. The Informer calls changed, which may be nil, for one change after the other.
func NewInformer[T any](
	c *Cluster, r Resource, keep func(*unstructured.Unstructured) T, changed func(Change[T]),
) *Informer[T] {
	return &Informer[T]{cluster: c, resource: r, keep: keep, changed: changed, known: map[Name]entry[T]{}}
}

// Only restricts the Informer to objects for which wanted returns true. It must be called before Run.
func (i *Informer[T]) Only(wanted func(T) bool) *Informer[T] {
	i.only = wanted
	return i
}

// AfterList has the Informer call f whenever it has listed all objects, and has reported their changes. It must be
// called before Run.
func (i *Informer[T]) AfterList(f func()) *Informer[T] {
	i.listed = f
	return i
}

// Run keeps the Informer up to date until ctx ends. While the API server is unavailable, or the cluster lacks the
// resource, the known objects stay.
func (i *Informer[T]) Run(ctx context.Context) error {
	i.lookFor(ctx)
	i.cluster.WhileServed(ctx, i.resource.Group, func(served context.Context) {
		i.note(nil)
		i.follow(served)
		i.lookFor(ctx) // the resource may have been removed
	})
	return nil
}

// follow lists and watches objects until ctx ends.
func (i *Informer[T]) follow(ctx context.Context) {
	named := cache.ReflectorOptions{TypeDescription: i.resource.GroupResource().String()}
	for pause := retryBackoff(); ctx.Err() == nil; {
		err := cache.NewReflectorWithOptions(i.source(), nil, (*reflectorStore[T])(i), named).ListAndWatchWithContext(ctx)
		i.note(err)
		if err == nil { // the server has ended the watch, which is normal
			pause = retryBackoff()
		}
		i.cluster.pause(ctx, pause.Step())
	}
}

// lookFor determines whether the cluster has the resource at all. The list of API groups does not tell that, because it
// is incomplete while the API server starts. A request for the resource itself is refused then, and gets 404 only if
// the resource does not exist.
func (i *Informer[T]) lookFor(ctx context.Context) {
	for pause := retryBackoff(); ctx.Err() == nil; i.cluster.pause(ctx, pause.Step()) {
		ctx, cancel := context.WithTimeoutCause(ctx, callMax, errSlow)
		_, err := i.cluster.Objects(i.resource).List(ctx, metav1.ListOptions{Limit: 1})
		if err != nil && context.Cause(ctx) != nil {
			err = context.Cause(ctx)
		}
		cancel()
		i.note(err)
		if err == nil || apierrors.IsNotFound(err) {
			return
		}
	}
}

// note records the result of an attempt.
func (i *Informer[T]) note(err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.absent = apierrors.IsNotFound(err); i.absent {
		err = nil
	}
	i.trouble = err
}

// retryBackoff returns the pauses between attempts.
func retryBackoff() wait.Backoff {
	return wait.Backoff{Duration: time.Second, Factor: 2, Jitter: 0.5, Steps: 6, Cap: 30 * time.Second}
}

// pause waits for d, and then until the API server is available.
func (c *Cluster) pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	c.Await(ctx)
}

// Known reports whether all objects are known, as of some moment since Run was called. If the cluster lacks the
// resource, or has it from this registry, there are none. The error is why objects are unknown, or why there are no
// updates.
func (i *Informer[T]) Known() (bool, error) {
	if i.resource.Group == StreamsGroup && i.cluster.ServiceName() != "" {
		return true, nil
	}
	i.mu.RLock()
	defer i.mu.RUnlock()
	return i.synced || i.absent, i.trouble
}

// Get returns the kept part of an object.
func (i *Informer[T]) Get(name Name) (T, bool) {
	i.mu.RLock()
	defer i.mu.RUnlock()
	k, ok := i.known[name]
	return k.value, ok
}

// Each calls f for every known object, in no order. It blocks updates, so f must be quick and must not call the
// Informer.
func (i *Informer[T]) Each(f func(Name, T)) {
	i.mu.RLock()
	defer i.mu.RUnlock()
	for name, k := range i.known {
		f(name, k.value)
	}
}

// All returns the kept parts of all known objects, in a new map.
func (i *Informer[T]) All() map[Name]T {
	i.mu.RLock()
	defer i.mu.RUnlock()
	all := make(map[Name]T, len(i.known))
	for name, k := range i.known {
		all[name] = k.value
	}
	return all
}

// A reflectorStore is the Informer as its reflector uses it. Only one goroutine does.
type reflectorStore[T any] Informer[T]

var _ cache.ReflectorStore = (*reflectorStore[int])(nil)

// put records that an object has changed or was deleted, and reports the change.
func (s *reflectorStore[T]) put(o any, there bool) error {
	k, err := meta.Accessor(o)
	if err != nil {
		return err
	}
	name := Name{Namespace: k.GetNamespace(), Name: k.GetName()}
	change := Change[T]{Name: name}
	var now entry[T]
	if there {
		now = o.(*trimmedObject[T]).entry()
		there = s.only == nil || s.only(now.value)
	}
	s.mu.Lock()
	if old, was := s.known[name]; was {
		change.Before = &old.value
	}
	if there {
		s.known[name], change.Now = now, &now.value
	} else {
		delete(s.known, name)
	}
	s.mu.Unlock()
	s.notify(change)
	return nil
}

// notify reports a change.
func (s *reflectorStore[T]) notify(c Change[T]) {
	if s.changed != nil && (c.Before != nil || c.Now != nil) {
		s.changed(c)
	}
}

// Add implements [cache.ReflectorStore].
func (s *reflectorStore[T]) Add(o any) error { return s.put(o, true) }

// Update implements [cache.ReflectorStore].
func (s *reflectorStore[T]) Update(o any) error { return s.put(o, true) }

// Delete implements [cache.ReflectorStore].
func (s *reflectorStore[T]) Delete(o any) error { return s.put(o, false) }

// Resync implements [cache.ReflectorStore].
func (s *reflectorStore[T]) Resync() error { return nil }

// Replace implements [cache.ReflectorStore]. all has all objects.
func (s *reflectorStore[T]) Replace(all []any, _ string) error {
	now := make(map[Name]entry[T], len(all))
	for _, o := range all {
		k := o.(*trimmedObject[T])
		if s.only != nil && !s.only(k.value) {
			continue
		}
		now[Name{Namespace: k.Namespace, Name: k.Name}] = k.entry()
	}
	s.mu.Lock()
	before := s.known
	s.known = maps.Clone(now)
	s.synced = true
	s.trouble = nil
	s.mu.Unlock()
	for name, old := range before {
		if _, is := now[name]; !is {
			s.notify(Change[T]{Name: name, Before: &old.value, Unseen: true})
		}
	}
	for name, k := range now {
		old, was := before[name]
		switch {
		case !was:
			s.notify(Change[T]{Name: name, Now: &k.value, Unseen: true})
		case old.version != k.version:
			s.notify(Change[T]{Name: name, Before: &old.value, Now: &k.value, Unseen: true})
		}
	}
	if s.listed != nil {
		s.listed()
	}
	return nil
}
