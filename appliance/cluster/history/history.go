package history

import (
	"cmp"
	"fmt"
	"slices"
)

// A Run is a part of the log that one leader has written.
type Run struct {
	First  uint64 // the index at which the run before it has ended
	Term   uint64 // of the leader
	Claims uint64 // rises with each claim
	ID     string
}

const runForm = "%d-%d-%d-%s"

// String returns the form in which a run is stored and sent.
func (r Run) String() string { return fmt.Sprintf(runForm, r.First, r.Term, r.Claims, r.ID) }

// MarshalText implements [encoding.TextMarshaler].
func (r Run) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (r *Run) UnmarshalText(text []byte) error {
	if _, err := fmt.Sscanf(string(text), runForm, &r.First, &r.Term, &r.Claims, &r.ID); err != nil {
		return fmt.Errorf("invalid run %.100q in the history: %w", text, err)
	}
	return nil
}

// runsMax is how many runs a history keeps.
const runsMax = 1000

// A History is the past of a node at one moment. Without runs it is unknown. It is immutable.
type History struct {
	Runs  []Run  `json:"runs"`  // the oldest first
	Index uint64 `json:"index"` // of the last applied entry
	// Current is set if the last run belongs to the present term. Otherwise that run may have ended before Index.
	Current bool `json:"current,omitempty"`
	// Pushes rises with each new blob and manifest.
	Pushes uint64 `json:"pushes,omitempty"`
}

// A position is an index that a run has reached.
type position struct {
	run   string
	index uint64
}

// Known reports whether h has a run.
func (h History) Known() bool { return len(h.Runs) > 0 }

// Last returns the last run, or the zero value.
func (h History) Last() Run {
	if !h.Known() {
		return Run{}
	}
	return h.Runs[len(h.Runs)-1]
}

// position returns the latest position that every continuation of h contains.
func (h History) position() position {
	last := h.Last()
	if !h.Current {
		return position{last.ID, last.First}
	}
	return position{last.ID, max(last.First, h.Index)}
}

// find returns the place of a run in h.Runs, or -1.
func (h History) find(id string) int {
	return slices.IndexFunc(h.Runs, func(r Run) bool { return r.ID == id })
}

// truncated reports whether h may have dropped its oldest runs.
func (h History) truncated() bool { return len(h.Runs) >= runsMax }

// Contains reports whether other is h or an earlier state of it. Every history contains an unknown one.
//
// A run that begins within a term is recorded a few entries after its first index. A node between the two still names
// the run before it. So only the next term ends a run here.
func (h History) Contains(other History) bool {
	return !other.Known() || h.reaches(other.position(), func(run, later Run) bool { return later.Term != run.Term })
}

// Extends is [History.Contains], but false if h was restored after the last run of other began.
//
// The gap of a restore hides where the run before it has ended. So h seems to contain all that a running original adds
// to that run. A backup directory need not look across the gap: the claim of the restore replaces the snapshots that
// exist, and only an original that still runs can add another.
func (h History) Extends(other History) bool {
	run := other.Last()
	restoredSince := h.find(run.ID) >= 0 && h.Last().First >= run.First+RestoreSkip
	return h.Contains(other) && !restoredSince
}

// containsMark reports whether a leader of h may have written a mark. Here every later run ends a run, because the
// leader writes no mark while it begins one.
func (h History) containsMark(m mark) bool {
	return h.reaches(m.position, func(_, _ Run) bool { return true })
}

// reaches reports whether the run of p has reached the index of p in h. ends selects the runs that end it.
func (h History) reaches(p position, ends func(run, later Run) bool) bool {
	at := h.find(p.run)
	if at < 0 {
		return h.truncated() && p.index <= h.Runs[0].First
	}
	run := h.Runs[at]
	for _, later := range h.Runs[at+1:] {
		if later.First > run.First && ends(run, later) { // a repeated proposal can begin two runs at one index
			return p.index < later.First
		}
	}
	return p.index <= max(run.First, h.Index)
}

// Forked reports whether each of two histories has changes that the other lacks.
func (h History) Forked(other History) bool { return !h.Contains(other) && !other.Contains(h) }

// Precedes reports whether h serves the clients if it meets a fork. The later claim wins, then more pushes, then the
// lower run after the fork. The rule must not change, because nodes of different versions must agree.
func (h History) Precedes(other History) bool {
	return cmp.Or(
		cmp.Compare(other.Claims(), h.Claims()),
		cmp.Compare(other.Pushes, h.Pushes),
		cmp.Compare(h.runAfterFork(other), other.runAfterFork(h)),
	) < 0
}

// runAfterFork returns the ID of the run that follows the last common one, or "" if h has begun none since.
func (h History) runAfterFork(other History) (id string) {
	for _, r := range slices.Backward(h.Runs) {
		if other.find(r.ID) >= 0 {
			break
		}
		id = r.ID
	}
	return id
}

// Claims returns a number that rises with each claim.
func (h History) Claims() (n uint64) {
	for _, r := range h.Runs {
		n = max(n, r.Claims)
	}
	return n
}

// lastClaim returns the ID of the run that the last claim has begun, or "" if h has no such run.
func (h History) lastClaim() string {
	claims := h.Claims()
	at := slices.IndexFunc(h.Runs, func(r Run) bool { return r.Claims == claims })
	dropped := at == 0 && h.truncated()
	if claims == 0 || dropped {
		return ""
	}
	return h.Runs[at].ID
}
