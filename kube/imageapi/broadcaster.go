package imageapi

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	imagev1 "github.com/openshift/api/image/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

const (
	// gatherFor is how long changes are gathered before a round. If a stream changes several times, clients get one
	// event.
	gatherFor = 50 * time.Millisecond
	// For each watcher, a round costs this much CPU, and more for each event and each byte. To make the events costs
	// makeCost for each byte, however many watchers there are.
	roundCost, eventCost = 100 * time.Microsecond, 10 * time.Microsecond
	byteCost, makeCost   = 2 * time.Nanosecond, 20 * time.Nanosecond
	// restFor is how many times longer the pause before a round is than its CPU. So watchers take 1 % of a processor while
	// images are pushed all the time.
	restFor = 100
	// restMax limits the pause if many watchers get long histories.
	restMax = 5 * time.Minute
	// roundsMax is how many rounds a watcher may be late.
	roundsMax = 64
)

// An event is a change of a stream. All watchers get the same object, so nobody may change it.
type event struct {
	kind   watch.EventType
	index  uint64 // of the last change in the log
	stream *imagev1.ImageStream
	size   int               // of the stream, in bytes
	shared *apiserver.Shared // the stream, if all watchers get this event
}

// object returns the stream as a watch sends it.
func (e event) object() runtime.Object {
	if e.shared != nil {
		return e.shared
	}
	return e.stream
}

// A broadcaster gives the changes of streams to all watchers. Each event is made once.
type broadcaster struct {
	mu       sync.Mutex // guards the rest
	at       uint64     // the watchers have all events up to this index
	watchers map[*watcher]struct{}
	begun    chan struct{} // has a signal if there may be a first watcher
}

func newBroadcaster() *broadcaster {
	return &broadcaster{watchers: map[*watcher]struct{}{}, begun: make(chan struct{}, 1)}
}

// add adds a watcher. It gets all events after index last, or a later one.
func (b *broadcaster) add(w *watcher, last uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.watchers) == 0 {
		b.at = last
	}
	b.watchers[w] = struct{}{}
	select {
	case b.begun <- struct{}{}:
	default: // a signal is waiting already
	}
}

func (b *broadcaster) remove(w *watcher) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.watchers, w)
}

// position returns the index up to which the watchers have all events, and the number of watchers.
func (b *broadcaster) position() (at uint64, watchers int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.at, len(b.watchers)
}

// cost returns how much CPU it costs to send a round of events to all watchers.
func (b *broadcaster) cost(round []event) (sum time.Duration) {
	if len(round) == 0 {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range round {
		sum += time.Duration(e.size) * makeCost
	}
	for w := range b.watchers {
		sum += w.cost(round)
	}
	return sum
}

// send gives a round of events to all watchers. It ends watchers that are too slow. Their clients continue with a new
// watch.
func (b *broadcaster) send(round []event, last uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.at = last
	if len(round) == 0 {
		return
	}
	for i := range round {
		round[i].shared = &apiserver.Shared{Object: round[i].stream}
	}
	for w := range b.watchers {
		select {
		case w.rounds <- round:
		default:
			b.end(w)
		}
	}
}

// endAll ends all watchers, because events were lost.
func (b *broadcaster) endAll() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for w := range b.watchers {
		b.end(w)
	}
}

func (b *broadcaster) end(w *watcher) {
	close(w.rounds)
	delete(b.watchers, w)
}

// follow sends the changes of streams to the watchers until ctx ends.
func (a *API) follow(ctx context.Context) error {
	var sent time.Time // the last round with events
	for ctx.Err() == nil {
		changed := a.Meta.Changed()
		at, watchers := a.broadcaster.position()
		if watchers == 0 {
			select {
			case <-ctx.Done():
			case <-a.broadcaster.begun:
			}
			continue
		}
		changes, last, err := a.Meta.StreamChanges(at)
		var round []event
		if err == nil {
			round, err = a.events(changes)
		}
		if err != nil {
			a.Log.WarnContext(ctx, "watches of image streams end", "err", err)
			a.broadcaster.endAll()
			continue
		}
		if len(round) > 0 {
			if rest := time.Until(sent.Add(min(a.broadcaster.cost(round)*restFor, restMax))); rest > 0 {
				wait.For(ctx, rest)
				continue // with the changes that were made meanwhile
			}
			sent = time.Now()
		}
		a.broadcaster.send(round, last)
		select {
		case <-ctx.Done():
		case <-changed:
			wait.For(ctx, gatherFor)
		}
	}
	return nil
}

// events returns an event for each stream that has changed, in the order of the last changes. The streams may be newer
// than the changes.
func (a *API) events(changes []meta.StreamChange) ([]event, error) {
	type changeSummary struct {
		last  uint64
		isNew bool
	}
	by := map[meta.RepoName]changeSummary{}
	for _, c := range changes {
		first, seen := by[c.Repo]
		by[c.Repo] = changeSummary{c.Index, !seen && c.New || first.isNew}
	}
	all := make([]event, 0, len(by))
	for repo, c := range by {
		if !imagestream.CanBe(repo) {
			continue
		}
		e := event{kind: watch.Modified, index: c.last}
		s, err := a.Meta.Stream(repo)
		gone := errors.Is(err, meta.ErrNotFound)
		switch {
		case gone && c.isNew:
			continue
		case gone:
			e.kind, s.Repo = watch.Deleted, repo
		case err != nil:
			return nil, err
		case c.isNew:
			e.kind = watch.Added
		}
		// The client continues from this version after an interruption, so it must not be that of a later change.
		if e.stream, err = a.view(s, c.last); err != nil {
			return nil, err
		}
		if gone {
			e.stream.UID = "" // it is not known any more
		}
		e.size = e.stream.Size()
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b event) int { return cmp.Compare(a.index, b.index) })
	return all, nil
}
