package api

import (
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain/human"
)

// SiteHealth is what a site reports about itself (ADR 275).
type SiteHealth struct {
	Problems     []SiteProblem `json:"problems,omitempty"`     // the most serious first, without notes
	Requests     Requests      `json:"requests,omitzero"`      // the absent images that its clients request
	MoreProblems int           `json:"moreProblems,omitempty"` // the number of problems that Problems omits
	MoreRequests int           `json:"moreRequests,omitempty"` // the number of images that Requests omits
	// Stale is set by the centre if the report is not recent. The site may then have further problems and requests.
	Stale bool `json:"stale,omitempty"`
}

// A SiteProblem is a problem in the status of a site. It lacks the text, which can quote any error.
type SiteProblem struct {
	Level  problem.Level  `json:"level"`  // critical or warning
	Reason problem.Reason `json:"reason"` // one word for programs; it stays the same in later releases
	Title  string         `json:"title"`  // the problem, in one sentence
}

// LevelUnknown is the level of a site without a recent report of its health.
const LevelUnknown problem.Level = "unknown"

// Level returns the level of the worst problem. A stale report still counts for its problems, but is never OK (I15).
func (h *SiteHealth) Level() problem.Level {
	switch {
	case h == nil, h.Stale && len(h.Problems) == 0:
		return LevelUnknown
	case len(h.Problems) == 0:
		return problem.OK
	case slices.ContainsFunc(h.Problems, func(p SiteProblem) bool { return p.Level == problem.Critical }):
		return problem.Critical
	}
	return problem.Warning
}

// Requested returns the number of absent images that machines at the site have recently asked for.
func (h *SiteHealth) Requested() int {
	if h == nil {
		return 0
	}
	return h.Requests.Recent
}

// Lines returns a line for each problem, or one line that explains why there is none.
func (h *SiteHealth) Lines() (lines []string) {
	switch {
	case h == nil:
		return []string{"unknown: the site has not reported it, or the site or the centre needs an upgrade"}
	case h.Stale:
		lines = []string{"unknown since the last report"}
	case len(h.Problems) == 0:
		return []string{"no problems in its own status"}
	}
	for _, p := range h.Problems {
		lines = append(lines, fmt.Sprintf("%s: %s (%s)", p.Level, p.Title, p.Reason))
	}
	return withMore(lines, h.MoreProblems)
}

// RequestLines returns a line for each requested image.
func (h *SiteHealth) RequestLines() (lines []string) {
	if h == nil {
		return nil
	}
	for _, i := range h.Requests.Images {
		lines = append(lines, i.Name+" ("+i.Asker()+")")
	}
	lines = withMore(lines, h.MoreRequests)
	if h.Requests.Incomplete != "" {
		lines = append(lines, "the list may be incomplete: "+h.Requests.Incomplete)
	}
	return lines
}

func withMore(lines []string, more int) []string {
	if more > 0 {
		return append(lines, human.More(more))
	}
	return lines
}
