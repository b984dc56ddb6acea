package history

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/wait"
)

// RestoreSkip is the least number of indexes that the log of a restored registry leaves out. No other log gets so far.
const RestoreSkip = 1 << 40

// runPrefix begins the name of an empty secret for each run. With one list for all runs, the late proposal of a former
// leader could overwrite the run of its successor.
const runPrefix = "history/run/"

// A Store is the part of the metadata that this package needs.
type Store interface {
	Position() (index uint64, _ []byte)
	LastID() (uint64, error)
	Secrets(prefix string) ([]string, error)
	SecretOrNil(name string) ([]byte, error)
	PutSecret(ctx context.Context, name string, value []byte) error
	DeleteSecret(ctx context.Context, name string) error
}

// A Recorder reads and continues the history of a node. All fields are required. It is safe for concurrent use.
type Recorder struct {
	Store Store
	// Term returns the present term. first is the first index of the term if this node leads, and otherwise 0.
	Term func() (term, first uint64)
	// Confirm must return nil only if this node has applied all acknowledged changes.
	Confirm func(context.Context) error

	adding wait.Mutex // held from the decision to add a run until the run is stored
}

// Read returns the history as far as this node knows it.
func (r *Recorder) Read() (h History, err error) {
	h.Index, _ = r.Store.Position() // before the term, so that the index is not of a later term
	if h.Pushes, err = r.Store.LastID(); err != nil {
		return History{}, err
	}
	names, err := r.Store.Secrets(runPrefix)
	if err != nil {
		return History{}, err
	}
	for _, name := range names {
		var run Run
		if run.UnmarshalText([]byte(strings.TrimPrefix(name, runPrefix))) == nil { // a salvage can keep a corrupt name
			h.Runs = append(h.Runs, run)
		}
	}
	slices.SortStableFunc(h.Runs, func(a, b Run) int { return cmp.Compare(a.First, b.First) })
	term, _ := r.Term()
	h.Current = h.Known() && h.Last().Term == term && !h.justRestored()
	return h, nil
}

// justRestored reports whether a restore or a salvage has happened since the last run, with any release.
func (h History) justRestored() bool { return h.Index >= h.Last().First+RestoreSkip }

// Leading reports whether this node leads.
func (r *Recorder) Leading() bool {
	_, first := r.Term()
	return first > 0
}

// Begin begins a run if this node leads, and its term has none yet.
func (r *Recorder) Begin(ctx context.Context) error {
	return r.add(ctx, func(h History, _ *Run) bool { return r.Leading() && !h.Current })
}

// Renew begins another run if this node leads. That shows an idle original to a copy that contains all its positions.
func (r *Recorder) Renew(ctx context.Context) error {
	return r.add(ctx, func(History, *Run) bool { return r.Leading() })
}

// Claim lets this history replace all others. rival is the highest [History.Claims] that the caller knows of them.
func (r *Recorder) Claim(ctx context.Context, rival uint64) error {
	if err := r.Confirm(ctx); err != nil {
		return err
	}
	return r.add(ctx, func(_ History, next *Run) bool {
		next.Claims = max(next.Claims, rival) + 1
		return true
	})
}

// add stores the next run if decide returns true, and drops the oldest runs.
func (r *Recorder) add(ctx context.Context, decide func(h History, next *Run) bool) error {
	r.adding.Lock()
	defer r.adding.Unlock()
	term, first := r.Term()
	h, err := r.Read()
	if err != nil {
		return err
	}
	if h.Current || first == 0 {
		first = h.Index + 1
	}
	next := Run{First: max(first, h.Last().First+1), Term: term, Claims: h.Claims(), ID: randomID()}
	if h.justRestored() {
		next.Claims++
	}
	if !decide(h, &next) {
		return nil
	}
	if now, _ := r.Term(); now != term {
		return fmt.Errorf("record the history: the term %d has ended; try again", term)
	}
	if err := r.Store.PutSecret(ctx, runPrefix+next.String(), nil); err != nil {
		return fmt.Errorf("record the history: %w", err)
	}
	for _, old := range h.Runs[:max(0, len(h.Runs)+1-runsMax)] {
		_ = r.Store.DeleteSecret(ctx, runPrefix+old.String()) // the next run tries again
	}
	return nil
}

// randomID returns 60 random bits.
func randomID() string { return strings.ToLower(rand.Text()[:12]) }
