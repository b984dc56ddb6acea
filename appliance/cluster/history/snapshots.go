package history

import "slices"

// claimsMax is how many claims a backup directory remembers.
const claimsMax = 100

// A Lineage places a snapshot among the others in its backup directory.
type Lineage struct {
	History History `json:"history,omitzero"`
	// Replaces is the number up to which all snapshots count as the past of this one, because of a claim.
	Replaces int `json:"replaces,omitempty"`
	// SeenClaims has the runs of the claims that the directory has seen. Each claim counts only once.
	SeenClaims []string `json:"seenClaims,omitempty"`
}

// A Snapshot is a backup in a directory. A later one has a higher number.
type Snapshot struct {
	Number int
	Lineage
}

// continues reports whether other belongs to the past of s.
func (s Snapshot) continues(other Snapshot) bool {
	return other.Number <= s.Replaces || s.History.Extends(other.History)
}

// outdates is continues, but holds for only one of two snapshots at the same position.
func (s Snapshot) outdates(other Snapshot) bool {
	later := s.Number > other.Number || !other.continues(s)
	return later && s.continues(other)
}

// A Directory has snapshots, the oldest first.
type Directory []Snapshot

// Next returns the snapshot that a node with the history h adds.
func (d Directory) Next(h History) Snapshot {
	next := Snapshot{Number: 1, History: h}
	for _, s := range d {
		next.Number = s.Number + 1
		if !s.History.Known() {
			continue
		}
		next.SeenClaims = s.SeenClaims
		if h.Extends(s.History) {
			next.Replaces = max(next.Replaces, s.Replaces)
		}
	}
	if claim := h.lastClaim(); claim != "" && !slices.Contains(next.SeenClaims, claim) {
		next.Replaces = next.Number - 1
		next.SeenClaims = append([]string{claim}, next.SeenClaims[:min(len(next.SeenClaims), claimsMax-1)]...)
	}
	return next
}

// Forks returns the last snapshot of each history, or nil if there is only one history.
func (d Directory) Forks() (last Directory) {
	for _, s := range d {
		outdated := slices.ContainsFunc(d, func(other Snapshot) bool { return other.outdates(s) })
		if s.History.Known() && !outdated {
			last = append(last, s)
		}
	}
	if len(last) < 2 {
		return nil
	}
	return last
}

// OfCopies returns the numbers of the snapshots that the writer of next must keep, because they belong to the past of
// another history. It returns nil if there is no other history.
func (d Directory) OfCopies(next Snapshot) (numbers []int) {
	rivals := slices.DeleteFunc(append(slices.Clone(d), next).Forks(), func(s Snapshot) bool {
		return s.Number == next.Number
	})
	for _, s := range d {
		if slices.ContainsFunc(rivals, func(rival Snapshot) bool { return rival.continues(s) }) {
			numbers = append(numbers, s.Number)
		}
	}
	return numbers
}
