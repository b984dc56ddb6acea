package scans

import (
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/meta"
)

// A changeCursor finds the repositories whose images or results have changed, so that rounds and the status need not
// read the others again. For the zero value, all have changed.
type changeCursor struct {
	index    uint64             // of the log
	matched  time.Time          // see resultSet
	segments []*results.Segment // only compared, because they may be closed
}

// advance returns the changes since the last call, perhaps with duplicates. e must be the result set in force.
func (c *changeCursor) advance(db *meta.DB, e *resultSet) (repos []meta.RepoName, all bool, err error) {
	changes, err := db.ChangedRepositories(c.index)
	if err != nil {
		return nil, false, fmt.Errorf("list the changed repositories: %w", err)
	}
	added := slices.DeleteFunc(slices.Clone(e.segments), func(s *results.Segment) bool {
		return slices.Contains(c.segments, s)
	})
	matched, known := e.repositoriesOf(added)
	cleared := len(e.segments) == 0 && len(c.segments) > 0
	replaced := !e.Matched.Equal(c.matched)
	*c = changeCursor{changes.Index, e.Matched, e.segments}
	return append(matched, changes.Names...), changes.All || !known || cleared || replaced, nil
}

// repositoriesOf returns the repositories with results in some segments, or in those that they have replaced.
func (s *resultSet) repositoriesOf(segments []*results.Segment) (all []meta.RepoName, known bool) {
	for _, segment := range segments {
		repos := s.repos[segment]
		if repos == nil {
			return nil, false
		}
		all = append(all, repos...)
	}
	return all, true
}

// addSegment appends a segment to a result set that is not published yet. repos is nil if it may have any repository.
func (s *resultSet) addSegment(segment *results.Segment, repos []meta.RepoName) {
	before := s.repos
	s.repos = map[*results.Segment][]meta.RepoName{segment: repos}
	for _, kept := range s.segments {
		s.repos[kept] = before[kept]
	}
	s.segments = append(s.segments, segment)
}

// replacing returns a copy in which one segment replaces s.segments[first:end].
func (s *resultSet) replacing(first, end int, segment *results.Segment, repos []meta.RepoName) *resultSet {
	next := *s
	next.segments = slices.Clone(s.segments[:first])
	next.addSegment(segment, repos)
	for _, later := range s.segments[end:] {
		next.addSegment(later, s.repos[later])
	}
	return &next
}

// A survey is the outcome of the last complete search for images that need work.
type survey struct {
	cursor     changeCursor
	patterns   []string        // spec.repositories
	unfinished []meta.RepoName // with an image that has no result, or an absent layer
}

// beginSurvey returns the next survey, and the repositories that it must read.
func (r *scanRound) beginSurvey() (next survey, repos []meta.RepoName, err error) {
	next = survey{cursor: r.surveyed.cursor, patterns: r.spec.Repositories}
	repos, all, err := next.cursor.advance(r.Meta.DB, r.resultSet)
	if err != nil {
		return next, nil, err
	}
	if all || !slices.Equal(next.patterns, r.surveyed.patterns) {
		repos, err = r.repositories()
		return next, repos, err
	}
	return next, distinct(append(repos, r.surveyed.unfinished...)), nil
}

// finished reports whether the results of a repository can change only with its manifests, or with a new match.
func (r *scanRound) finished(repo meta.RepoName, t manifestTree) bool {
	return !slices.ContainsFunc(t.all, func(m meta.StoredManifest) bool {
		entry, _ := r.resultSet.lookUp(image{repo, m.Digest})
		return len(m.Children) == 0 && (entry == nil || entry.Variant != 0)
	})
}

// distinct sorts names in place, and returns a copy without duplicates.
func distinct(names []meta.RepoName) []meta.RepoName {
	slices.Sort(names)
	return slices.Clone(slices.Compact(names))
}
