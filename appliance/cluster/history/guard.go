package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

var (
	// ErrForked means that the bucket has a mark of another history.
	ErrForked = errors.New("a copy of this registry has used the bucket")
	// ErrWaiting means that a running copy may not have left its mark yet.
	ErrWaiting = errors.New("deletions in the bucket wait for a minute after a crash or a change of the leader")
	// ErrFollower means that another node deletes in the bucket.
	ErrFollower = errors.New("only the leader deletes in the bucket")
)

const (
	// marksMax limits the own marks in a bucket that rejects their removal.
	marksMax = 64
	// appliedClaims names the secret with the [History.Claims] for which the foreign marks were removed.
	appliedClaims = "history/bucket-claims"
)

// A Bucket stores marks.
type Bucket interface {
	Marks(ctx context.Context) ([]string, error)
	PutMark(ctx context.Context, name string) error
	RemoveMark(ctx context.Context, name string) error
}

// A Guard decides whether a node can delete in its bucket. All fields are required. It is safe for concurrent use.
//
// The leader keeps a mark with its position in the bucket. A mark that its history does not contain is foreign, and
// stops all deletions. That is enough if the original has changed since it was copied.
//
// The hard case is an idle original. The copy contains its mark, exactly as after a crash or a move. So the copy asks:
//
//  1. The copy writes its own mark, and removes the one of the original.
//  2. The copy waits for two checks.
//  3. A running original misses its mark. It begins a run, which the copy lacks, and writes a new mark.
//
// After a crash, no answer comes, and deletions resume. After a clean stop, the mark shows that none can come. Each
// node writes before it lists for a deletion, so two copies cannot overlook each other. The bucket needs no conditional
// writes, and no clocks are compared.
type Guard struct {
	Recorder *Recorder
	Bucket   Bucket
	Every    time.Duration // the interval at which every leader calls Check

	forked atomic.Bool

	mu    wait.Mutex // held during a check
	state guardState // guarded by mu
}

// guardState is what a process remembers between two checks.
type guardState struct {
	last     mark      // the last mark that the bucket has acknowledged
	asked    time.Time // when the wait for an answer began; zero if there was none
	rejected string    // the last run for which the bucket has rejected a mark
	failure  error     // why the last mark was not written; nil if it was
	failed   time.Time // when that was
}

// A survey has the marks of a bucket, as a history sees them.
type survey struct {
	History
	own, foreign []mark
	claimed      bool // a claim has replaced the foreign marks, but they have not been removed yet
}

func (s survey) forked() bool { return len(s.foreign) > 0 && !s.claimed }

// Forked reports whether the last check has found a foreign mark. It reads only memory.
func (g *Guard) Forked() bool { return g.forked.Load() }

// Check updates the marks if this node leads. Of several failed writes in a row, it returns only the first error.
func (g *Guard) Check(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.Recorder.Leading() {
		g.forked.Store(false) // the leader reports it
		return nil
	}
	failing := g.state.failure != nil
	if err := g.updateLocked(ctx, 0); err != nil || failing {
		return err
	}
	return g.state.failure
}

// Approve returns nil if the caller can delete a batch of blobs now. It returns [ErrForked], [ErrWaiting] and
// [ErrFollower], or the error of the bucket or the log.
func (g *Guard) Approve(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	leading := g.Recorder.Leading()
	if leading {
		if err := g.updateLocked(ctx, g.Every); err != nil { // a full bucket may let each write time out
			return err
		}
	}
	waiting := g.waitingLocked() // before the list, which must include the answer
	switch s, err := g.survey(ctx); {
	case err != nil:
		return err
	case s.forked():
		return ErrForked
	case !leading:
		return ErrFollower
	case waiting || s.claimed:
		return ErrWaiting
	}
	return nil
}

// Stop leaves the last mark of a leader. If the leader could delete, the next start need not wait.
func (g *Guard) Stop(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.Recorder.Leading() {
		return nil
	}
	if err := g.updateLocked(ctx, 0); err != nil || g.waitingLocked() {
		return err
	}
	if g.state.failure != nil {
		return g.state.failure
	}
	last := g.state.last
	if err := g.Bucket.PutMark(ctx, newMark(last.position, stoppedSuffix).name); err != nil {
		return err
	}
	return g.Bucket.RemoveMark(ctx, last.name)
}

func (g *Guard) waitingLocked() bool {
	return !g.state.asked.IsZero() && time.Since(g.state.asked) < 2*g.Every
}

// survey lists the marks. It reads the history afterwards. Otherwise the mark of a new leader would look foreign to a
// node that was deposed meanwhile.
func (g *Guard) survey(ctx context.Context) (s survey, err error) {
	names, err := g.Bucket.Marks(ctx)
	if err != nil {
		return s, err
	}
	if err := g.Recorder.Confirm(ctx); err != nil {
		return s, err
	}
	if s.History, err = g.Recorder.Read(); err != nil {
		return s, err
	}
	text, err := g.Recorder.Store.SecretOrNil(appliedClaims)
	if err != nil {
		return s, err
	}
	applied, _ := strconv.ParseUint(string(text), 10, 64) // absent before the first claim
	s.claimed = s.Claims() > applied || s.justRestored()
	for _, name := range names {
		switch m, valid := parseMark(name); {
		case !valid:
		case s.containsMark(m):
			s.own = append(s.own, m)
		default:
			s.foreign = append(s.foreign, m)
		}
	}
	g.forked.Store(s.forked() && g.Recorder.Leading())
	return s, nil
}

// updateLocked writes a mark if the position has changed, and then removes the marks that it replaces. It does not
// repeat a failed write within the time retryAfter.
func (g *Guard) updateLocked(ctx context.Context, retryAfter time.Duration) error {
	if err := g.Recorder.Begin(ctx); err != nil {
		return err
	}
	s, err := g.survey(ctx)
	if err != nil {
		return err
	}
	before := g.state.last
	if before.run == s.Last().ID && !slices.Contains(s.own, before) {
		if s.History, err = g.answerLocked(ctx); err != nil {
			return err
		}
	}
	if !s.Current || !g.Recorder.Leading() {
		return ErrFollower
	}
	replaced, err := g.markLocked(ctx, s, retryAfter)
	if err != nil {
		return err
	}
	if !s.claimed {
		return g.removeLocked(ctx, replaced, before)
	}
	if err := g.removeLocked(ctx, slices.Concat(replaced, s.foreign), before); err != nil {
		return err
	}
	return g.Recorder.Store.PutSecret(ctx, appliedClaims, strconv.AppendUint(nil, s.Claims(), 10))
}

// answerLocked begins a run, because another process has removed the mark of this one. It returns the new history.
func (g *Guard) answerLocked(ctx context.Context) (History, error) {
	g.state.asked = time.Now() // that process may be a copy with the same memory
	if err := g.Recorder.Renew(ctx); err != nil {
		return History{}, err
	}
	return g.Recorder.Read()
}

// markLocked writes a mark if one is due, and returns the own marks that are no longer needed.
func (g *Guard) markLocked(ctx context.Context, s survey, retryAfter time.Duration) (replaced []mark, err error) {
	now := newMark(s.position(), "")
	newRun := now.run != g.state.last.run
	advanced := now.index != g.state.last.index && len(s.own) < marksMax
	if newRun || advanced {
		begun := time.Now()
		if g.state.failure == nil || time.Since(g.state.failed) >= retryAfter {
			err := g.Bucket.PutMark(ctx, now.name)
			if err != nil && ctx.Err() != nil {
				return nil, err
			}
			g.state.failure, g.state.failed = err, time.Now()
		}
		if g.state.failure != nil {
			// A full bucket must still be emptied (I9), and each store has another error for that. A copy that can push
			// leaves a mark during the wait.
			if newRun && g.state.rejected != now.run {
				g.state.rejected, g.state.asked = now.run, begun
			}
			return nil, nil
		}
		g.state.last = now
	}
	return slices.DeleteFunc(s.own, func(m mark) bool { return m == g.state.last }), nil
}

// removeLocked removes marks. It begins the wait if the writer of one may still run. mine is a mark of this process.
func (g *Guard) removeLocked(ctx context.Context, marks []mark, mine mark) error {
	for _, m := range marks {
		err := g.Bucket.RemoveMark(ctx, m.name)
		if m != mine && !m.stopped() { // even after an error, because only the response may be lost
			g.state.asked = time.Now()
		}
		if err != nil {
			return fmt.Errorf("replace an earlier mark: %w", err)
		}
	}
	return nil
}
