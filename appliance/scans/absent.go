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

// An attempt is the state of an absent layer.
type attempt struct {
	absentLayer
	failure      // of the last attempt; a success also has a pause, because the layer can be evicted again
	awaited bool // by a client
}

// absences has the layers to fetch. It is safe for concurrent use.
type absences struct {
	changed chan struct{} // holds a token if a layer may be due

	mu    sync.Mutex
	all   []*attempt
	byKey map[image]*attempt
}

// set replaces the layers. Those that remain keep their pauses. A layer may be listed twice.
func (a *absences) set(layers []absentLayer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.byKey
	a.all, a.byKey = nil, map[image]*attempt{}
	for _, l := range layers {
		if listed := a.byKey[l.key()]; listed != nil {
			listed.Download = listed.Download || l.Download
			continue
		}
		next := &attempt{absentLayer: l}
		a.all, a.byKey[l.key()] = append(a.all, next), next
	}
	for key, next := range a.byKey {
		if last := before[key]; last != nil && last.Download == next.Download {
			*next = *last
		}
	}
	signal(a.changed)
}

// retryNow ends all pauses.
func (a *absences) retryNow() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, l := range a.all {
		l.failure = failure{}
	}
	signal(a.changed)
}

// next returns the layer whose turn it is, and the time until it is due.
func (a *absences) next() (l absentLayer, due time.Duration, found bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var first *attempt
	for _, l := range a.all {
		if first == nil || l.retry.Before(first.retry) || l.retry.Equal(first.retry) && l.awaited && !first.awaited {
			first = l
		}
	}
	if first == nil {
		return l, 0, false
	}
	return first.absentLayer, time.Until(first.retry), true
}

// note records the outcome of an attempt.
func (a *absences) note(l absentLayer, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if last := a.byKey[l.key()]; last != nil && last.Download == l.Download {
		pause := longer(last.pause)
		last.failure = failure{err, pause, time.Now().Add(pause)}
	}
}

// unfinishedBeside counts the other layers in the namespace of l whose downloads continue.
func (a *absences) unfinishedBeside(l absentLayer) (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, other := range a.all {
		if errors.Is(other.err, errFetching) && other.Download && other.key() != l.key() &&
			other.Repository.Namespace() == l.Repository.Namespace() {
			n++
		}
	}
	return n
}

// expect reports whether the download of one of the layers has not failed yet, and lets these downloads go first. It
// ignores layers that may only be shared, because they would reveal that another repository has them (I7).
func (a *absences) expect(repo meta.RepoName, layers []digest.Digest) (coming bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, d := range layers {
		if l := a.byKey[image{repo, d}]; l != nil && l.Download && l.err == nil {
			l.awaited, coming = true, true
		}
	}
	return coming
}

// lastError returns why the download of one of the layers has failed, or nil.
func (a *absences) lastError(repo meta.RepoName, layers []digest.Digest) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, d := range layers {
		if l := a.byKey[image{repo, d}]; l != nil && l.Download && l.err != nil {
			return l.err
		}
	}
	return nil
}
