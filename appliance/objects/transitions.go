package objects

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/kube/resource"
)

// transitionTimes records since when each condition has its status. If a condition has the same status before and after
// a restart, it counts as unchanged in between. The zero value is empty and ready to use. It is safe for concurrent
// use.
//
// The record is a small file in the data directory, not in the metadata. The conditions are the view of one node, and
// many of them are set just when the metadata cannot be changed.
type transitionTimes struct {
	mu      sync.Mutex // guards seen and changed
	seen    map[string]transition
	changed bool // since seen was last saved

	failed bool // the last save failed; owned by NoteTransitions
}

// A transition is the status of a condition, and the time since when it has it.
type transition struct {
	Status string    `json:"status"`
	Since  time.Time `json:"since"`
}

// of returns the recorded times for the conditions of one kind. It records a new status in memory only.
func (t *transitionTimes) of(object string) resource.Since {
	return func(condition, status string) time.Time {
		t.mu.Lock()
		defer t.mu.Unlock()
		key := object + " " + condition
		if t.seen[key].Status != status {
			if t.seen == nil {
				t.seen = map[string]transition{}
			}
			t.seen[key] = transition{status, time.Now().UTC()}
			t.changed = true
		}
		return t.seen[key].Since
	}
}

// take returns the record to save, or nil if it has not changed since the last call.
func (t *transitionTimes) take() map[string]transition {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.changed {
		return nil
	}
	t.changed = false
	return maps.Clone(t.seen)
}

// putBack marks the record as changed again after a failed save.
func (t *transitionTimes) putBack() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changed = true
}

// load loads the record of an earlier process. It drops times that are zero or in the future.
func (t *transitionTimes) load(seen map[string]transition, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(seen, func(_ string, was transition) bool {
		return was.Since.IsZero() || was.Since.After(now)
	})
	t.seen = seen
}

// recallTransitions loads the record from the data directory. If it cannot be read, all conditions count as changed
// now.
func (o *Objects) recallTransitions(ctx context.Context) {
	var seen map[string]transition
	b, err := os.ReadFile(o.Dir.Join(datadir.Conditions))
	if err == nil {
		err = json.Unmarshal(b, &seen)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			o.Log.WarnContext(ctx, "cannot read condition timestamps", "err", err)
		}
		seen = nil // do not use a partial result
	}
	o.transitions.load(seen, time.Now())
}

// NoteTransitions saves the times of the conditions if they have changed. Only one call may run at a time.
func (o *Objects) NoteTransitions(ctx context.Context) {
	seen := o.transitions.take()
	if seen == nil {
		return
	}
	b, err := json.MarshalIndent(seen, "", "  ")
	if err == nil {
		err = o.Dir.Write(datadir.Conditions, string(b)+"\n")
	}
	if err != nil {
		o.transitions.putBack()
		if !o.transitions.failed { // log once, because a disk can be full for a long time
			o.Log.WarnContext(ctx, "cannot save condition timestamps", "err", err)
		}
	}
	o.transitions.failed = err != nil
}

// sinceNow returns the current time for every condition, for a document that is not stored.
func sinceNow(string) resource.Since {
	return func(string, string) time.Time { return time.Now() }
}
