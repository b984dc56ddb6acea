package objects

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// searchMax limits the names that are read for one object.
	searchMax = 100_000
	// searchPage is the number of names in one read. Each read also counts as pageCost names, because most repositories
	// have few tags.
	searchPage, pageCost = 100, 5
)

// A ruleSearch compares the rules of one object with the registry's content. After an error or searchMax names,
// each rule counts as matched.
type ruleSearch struct {
	db      *meta.DB
	retired bool // whether retired repositories match by their former names
	read    int
}

// A tagMatcher reports whether a rule applies to a tag.
type tagMatcher func(meta.RepoName, meta.Tag) bool

// unmatched returns at most one warning for a rule. If matches is nil, the rule is not about tags.
func (s *ruleSearch) unmatched(rule string, patterns []string, matches tagMatcher) []string {
	var absent, present []string
	for _, p := range patterns {
		if s.findsRepository(p) {
			present = append(present, p)
		} else if resource.CheckBareName(s.db, p) == nil { // a bare name has a warning of its own
			absent = append(absent, p)
		}
	}

	hasTag := func(pattern string) bool { return matches == nil || s.findsTag(pattern, matches) }
	if len(present) > 0 && !slices.ContainsFunc(present, hasTag) {
		return []string{fmt.Sprintf("%s matches no tag in %.200s yet", rule, strings.Join(present, ", "))}
	}
	if len(absent) > 0 && !s.isEmpty() {
		return []string{fmt.Sprintf("%s: no repository matches %.200s yet", rule, strings.Join(absent, ", "))}
	}
	return nil
}

// isEmpty reports whether the registry has no repository. Then it is normal that nothing matches.
func (s *ruleSearch) isEmpty() bool { return !s.findsRepository("*") }

func (s *ruleSearch) findsRepository(pattern string) bool {
	return s.anyRepository(pattern, func(meta.RepoName) bool { return true })
}

func (s *ruleSearch) findsTag(pattern string, matches tagMatcher) bool {
	return s.anyRepository(pattern, func(repo meta.RepoName) bool {
		tags := func(after string, n int) ([]meta.Tag, bool, error) { return s.db.Tags(repo, after, n) }
		return anyName(s, tags, "", func(t meta.Tag) bool { return matches(repo, t) })
	})
}

// anyRepository reports whether a repository matches a pattern and fits. It reads only the names that begin with the
// pattern's literal prefix, and the retired ones.
func (s *ruleSearch) anyRepository(pattern string, fits func(meta.RepoName) bool) bool {
	matchedBefore := func(repo meta.RepoName) bool {
		return meta.MatchGlob(pattern, string(repo.Original())) && fits(repo)
	}
	if s.retired && anyName(s, s.db.Repositories, meta.RetiredPrefix, matchedBefore) {
		return true
	}

	matches := func(repo meta.RepoName) bool { return meta.MatchGlob(pattern, string(repo)) && fits(repo) }
	prefix := pattern[:strings.IndexAny(pattern+"*", "*?")]

	// The list begins after the prefix, which may itself be a repository.
	if _, err := s.db.RepositoryNumber(meta.RepoName(prefix)); err == nil && matches(meta.RepoName(prefix)) {
		return true
	}
	return prefix != pattern && anyName(s, s.db.Repositories, prefix, matches)
}

// anyName reports whether a sorted list has a longer name with the prefix that fits.
func anyName[T ~string](
	s *ruleSearch, list func(after string, n int) ([]T, bool, error), prefix string, fits func(T) bool,
) bool {
	for after := prefix; s.read < searchMax; {
		page, more, err := list(after, searchPage)
		if err != nil {
			return true
		}
		s.read += pageCost + len(page)

		for _, name := range page {
			after = string(name)
			if !strings.HasPrefix(after, prefix) {
				return false
			}
			if fits(name) {
				return true
			}
		}
		if !more {
			return false
		}
	}
	return true
}
