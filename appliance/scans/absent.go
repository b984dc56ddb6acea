package scans

import (
	"errors"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// An absentLayer is a layer that a repository has only in its upstream.
type absentLayer struct {
	Repository meta.RepoName `json:"repository"`
	Digest     digest.Digest `json:"digest"`
	Download   bool          `json:"download"` // otherwise only the copy of another repository may be shared
}

func (l absentLayer) key() image { return image{l.Repository, l.Digest} }

// A layerFetch is the state of an absent layer.
type layerFetch struct {
	absentLayer
	failure      // of the last attempt; a success also has a pause, because the layer can be evicted again
	awaited bool // by a client
}

// fetchQueue has the layers to fetch. It is safe for concurrent use.
type fetchQueue struct {
	changed chan struct{} // holds a token if a layer may be due

	mu    sync.Mutex
	all   []*layerFetch
	byKey map[image]*layerFetch
}

// set replaces the layers. Those that remain keep their pauses. A layer may be listed twice.
func (q *fetchQueue) set(layers []absentLayer) {
	q.mu.Lock()
	defer q.mu.Unlock()
	before := q.byKey
	q.all, q.byKey = nil, map[image]*layerFetch{}
	q.addLocked(layers)
	for key, next := range q.byKey {
		if last := before[key]; last != nil && last.Download == next.Download {
			*next = *last
		}
	}
	signal(q.changed)
}

// add adds layers until the next call of set.
func (q *fetchQueue) add(layers []absentLayer) {
	if len(layers) == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.addLocked(layers)
	signal(q.changed)
}

func (q *fetchQueue) addLocked(layers []absentLayer) {
	for _, l := range layers {
		if listed := q.byKey[l.key()]; listed != nil {
			listed.Download = listed.Download || l.Download
			continue
		}
		next := &layerFetch{absentLayer: l}
		q.all, q.byKey[l.key()] = append(q.all, next), next
	}
}

// retryNow ends all pauses.
func (q *fetchQueue) retryNow() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, l := range q.all {
		l.failure = failure{}
	}
	signal(q.changed)
}

// next returns the layer whose turn it is, and the time until it is due.
func (q *fetchQueue) next() (l absentLayer, due time.Duration, found bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	var first *layerFetch
	for _, l := range q.all {
		if first == nil || l.retry.Before(first.retry) || l.retry.Equal(first.retry) && l.awaited && !first.awaited {
			first = l
		}
	}
	if first == nil {
		return l, 0, false
	}
	return first.absentLayer, time.Until(first.retry), true
}

// record records the outcome of an attempt.
func (q *fetchQueue) record(l absentLayer, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if last := q.byKey[l.key()]; last != nil && last.Download == l.Download {
		pause := longer(last.pause)
		last.failure = failure{err, pause, time.Now().Add(pause)}
	}
}

// unfinishedBeside counts the other layers in the namespace of l whose downloads continue.
func (q *fetchQueue) unfinishedBeside(l absentLayer) (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, other := range q.all {
		if errors.Is(other.err, errFetching) && other.Download && other.key() != l.key() &&
			other.Repository.Namespace() == l.Repository.Namespace() {
			n++
		}
	}
	return n
}

// expect reports whether the download of one of the layers has not failed yet, and lets these downloads go first. It
// ignores layers that may only be shared, because they would reveal that another repository has them (I7).
func (q *fetchQueue) expect(repo meta.RepoName, layers []digest.Digest) (coming bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, d := range layers {
		if l := q.byKey[image{repo, d}]; l != nil && l.Download && l.err == nil {
			l.awaited, coming = true, true
		}
	}
	return coming
}

// lastError returns why the download of one of the layers has failed, or nil.
func (q *fetchQueue) lastError(repo meta.RepoName, layers []digest.Digest) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, d := range layers {
		if l := q.byKey[image{repo, d}]; l != nil && l.Download && l.err != nil {
			return l.err
		}
	}
	return nil
}
