package components

import (
	"context"
	"errors"
	"time"

	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

const (
	// quickPatience is how long readers wait for a search, counted from its start.
	quickPatience = 100 * time.Millisecond
	// quickTimeout limits a search for readers. The next one continues its work.
	quickTimeout = time.Minute
)

var errSearching = errors.New("releases and catalogs are still being read")

// quickSearches lets readers share one search at a time. A search goes on when its readers have stopped waiting, so a
// later reader finds its result.
type quickSearches struct {
	mu    wait.Mutex // guards the fields
	guard keep.Guard
	last  *quickSearch
}

type quickSearch struct {
	began time.Time
	done  chan struct{} // closed when found and err are set
	found meta.InUse
	err   error
}

// findQuickly is the Guard for [keep.Search].Quick.
func (f *Finder) findQuickly(ctx context.Context) (meta.InUse, error) {
	s := f.joinSearch(ctx)
	select {
	case <-s.done:
		return s.found, s.err
	case <-time.After(time.Until(s.began.Add(quickPatience))):
		return nil, errSearching
	}
}

// joinSearch returns the running search, or starts one.
func (f *Finder) joinSearch(ctx context.Context) *quickSearch {
	q := &f.quick
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.last == nil {
		q.guard = f.Guard(keep.Search{})
	} else if !q.last.ended() {
		return q.last
	}

	s, guard := &quickSearch{began: time.Now(), done: make(chan struct{})}, q.guard
	q.last = s
	go func() { // it ends after quickTimeout, or when the metadata is closed
		defer close(s.done)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), quickTimeout)
		defer cancel()
		s.found, s.err = guard(ctx)
	}()
	return s
}

func (s *quickSearch) ended() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}
