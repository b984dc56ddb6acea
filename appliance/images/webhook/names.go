package webhook

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain/human"
)

const (
	namesBytesMax = 32 << 10 // of one problem, so that the state of a webhook fits into a record
	namesShown    = 200      // bytes after which a message only counts the names
)

// A nameSet has sorted names of [problem.Problem.Affected]. It is never changed, and is nil if it is empty.
type nameSet []string

// namesIn returns what the problems with the reason and the object of p affect.
func namesIn(all []problem.Problem, p problem.Problem) nameSet {
	var names []string
	for _, q := range all {
		if q.Same(p) {
			names = append(names, q.Affected...)
		}
	}
	return nameSet(nil).with(names)
}

func (s nameSet) has(name string) bool {
	_, found := slices.BinarySearch(s, name)
	return found
}

func (s nameSet) hasAny(names []string) bool { return slices.ContainsFunc(names, s.has) }

func (s nameSet) with(names []string) nameSet {
	all := slices.Concat(s, names)
	slices.Sort(all)
	return slices.Compact(all)
}

func (s nameSet) without(other nameSet) (rest nameSet) {
	for _, name := range s {
		if !other.has(name) {
			rest = append(rest, name)
		}
	}
	return rest
}

func (s nameSet) within(other nameSet) nameSet { return s.without(s.without(other)) }

// first returns the names up to the one that reaches a number of bytes.
func (s nameSet) first(bytes int) (names nameSet) {
	for _, name := range s {
		if bytes <= 0 {
			break
		}
		names = append(names, name)
		bytes -= len(name) + len(", ")
	}
	return names
}

// String lists the first names, and counts the others.
func (s nameSet) String() string {
	shown := s.first(namesShown)
	text := strings.Join(shown, ", ")
	if more := len(s) - len(shown); more > 0 {
		text += " " + human.More(more)
	}
	return text
}
