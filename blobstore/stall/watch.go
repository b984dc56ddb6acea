package stall

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// ErrStalled is wrapped by the errors of a stalled component. Its text continues a sentence about that component.
var ErrStalled = errors.New("is stalled")

const (
	// Limit is the shortest time without progress after which a component is stalled.
	Limit = 30 * time.Second
	// Suspect is the time without progress after which a small test write should tell a slow disk from a hung one.
	Suspect = Limit / 3
	// step is the unit in which waiting time is counted. A pause of the process counts as one step at most.
	step = 2 * time.Second
	// slowMax limits how much a past stall delays the detection of the next one.
	slowMax = 2 * time.Minute
)

// A Watch times the operations of one component. Operations that can finish while others hang, such as cached writes
// and syncs, need separate watches. The zero value is ready to use, and is safe for concurrent use.
type Watch struct {
	// Changed, if not nil, is called when a stall begins or ends. It may call no method but Stalled.
	Changed func(stalled bool)

	stalled atomic.Bool // written with mu held

	mu      sync.Mutex    // guards the rest
	waiting int           // operations in progress
	counted time.Duration // time without progress until mark
	mark    time.Time
	slow    time.Duration // the longest recent wait; each faster operation halves it
	timer   *time.Timer   // calls count while operations wait
	armed   bool          // timer runs; End leaves it running, because each start can wake a thread
}

// Time runs one operation, and returns its error.
func (w *Watch) Time(operation func() error) error {
	w.Begin()
	defer w.End()
	return operation()
}

// Begin records the start of an operation. The caller must call End or EndUntimed after it.
func (w *Watch) Begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting++
	if w.waiting > 1 {
		return
	}
	w.mark = time.Now()
	if w.armed {
		return
	}
	w.armed = true
	if w.timer == nil {
		w.timer = time.AfterFunc(step, w.count)
		return
	}
	w.timer.Reset(step)
}

// End records that an operation has finished, with or without an error. It ends a stall.
func (w *Watch) End() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.slow = min(max(w.waitedLocked(), w.slow/2), slowMax)
	w.endLocked()
}

// EndUntimed is End for an operation whose duration is no measure for the other operations.
func (w *Watch) EndUntimed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.endLocked()
}

func (w *Watch) endLocked() {
	w.waiting--
	w.counted = 0
	if w.waiting > 0 {
		w.mark = time.Now()
	}
	w.setLocked(false)
}

// Stalled reports whether the wait exceeds [Limit]. It notices that up to two seconds late, and never blocks.
func (w *Watch) Stalled() bool { return w.stalled.Load() }

// Exceeds reports whether an operation waits, and none has finished for longer than limit. On a slow machine, the limit
// rises to twice the longest recent wait.
func (w *Watch) Exceeds(limit time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.exceedsLocked(limit)
}

// Waited returns for how long operations have waited without progress.
func (w *Watch) Waited() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.waitedLocked()
}

// Waiting returns the number of operations in progress.
func (w *Watch) Waiting() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.waiting
}

func (w *Watch) exceedsLocked(limit time.Duration) bool {
	return w.waitedLocked() > max(limit, 2*w.slow)
}

func (w *Watch) waitedLocked() time.Duration {
	if w.waiting == 0 {
		return 0
	}
	return w.counted + min(time.Since(w.mark), step)
}

// count adds the last step to the waiting time.
func (w *Watch) count() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.waiting == 0 {
		w.armed = false
		return
	}
	w.counted = w.waitedLocked()
	w.mark = time.Now()
	w.timer.Reset(step)
	w.setLocked(w.exceedsLocked(Limit))
}

func (w *Watch) setLocked(stalled bool) {
	if w.stalled.Swap(stalled) != stalled && w.Changed != nil {
		w.Changed(stalled)
	}
}
