package importer

import (
	"slices"
	"sync"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// A fetchKey has the priority, as a [downloadKey] has.
type fetchKey struct {
	repo meta.RepoName
	use  remote.Priority
}

// runningFetches knows the images that are on their way into each repository. It is safe for concurrent use.
type runningFetches struct {
	mu  sync.Mutex
	all map[fetchKey][]chan struct{} // each is closed at the end of its fetch
}

// begin adds a fetch, and returns the earlier ones. The caller must call end with the same arguments.
func (r *runningFetches) begin(key fetchKey, done chan struct{}) (earlier []chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = map[fetchKey][]chan struct{}{}
	}
	earlier = slices.Clone(r.all[key])
	r.all[key] = append(r.all[key], done)
	return earlier
}

// end ends a fetch, which need not have begun.
func (r *runningFetches) end(key fetchKey, done chan struct{}) {
	close(done)
	r.mu.Lock()
	defer r.mu.Unlock()
	if rest := slices.DeleteFunc(r.all[key], func(other chan struct{}) bool { return other == done }); len(rest) > 0 {
		r.all[key] = rest
	} else {
		delete(r.all, key)
	}
}
