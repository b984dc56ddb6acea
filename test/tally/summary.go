package main

import (
	"fmt"
	"strings"
)

// A summary has the results of all stages, in the order in which they started.
type summary []stageResult

func (s summary) sum() (passed, failed int) {
	for _, r := range s {
		passed += r.passed
		failed += r.failed
	}
	return passed, failed
}

// String returns the times of the stages, the failures and the sum. It names all failures again, because the output of
// the stages is too long to search. .ci/run reads this text.
func (s summary) String() string {
	var text strings.Builder
	for _, r := range s {
		fmt.Fprintf(&text, "  %-18s %6.0f s %6.0f s of CPU\n", r.name, r.wall.Seconds(), r.cpu.Seconds())
	}
	for _, r := range s {
		if r.failed > 0 && len(r.failures) == 0 {
			fmt.Fprintf(&text, "--- FAIL: make %s\n", r.name)
		}
		for _, failure := range r.failures {
			fmt.Fprintf(&text, "--- FAIL: %s\n", failure)
		}
	}
	passed, failed := s.sum()
	fmt.Fprintf(&text, "%d passed, %d failed\n", passed, failed)
	return text.String()
}
