package objects

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// This file rejects patterns that select other tags than their author means (ADR 294). Only a new or changed pattern is
// checked, so that a stored object can still be suspended or edited.

// checkNewPatterns returns an error for a mistaken pattern that a change adds. old is the stored object, or nil.
func (o *Objects) checkNewPatterns(next meta.Resource, old []byte) error {
	stored := resource.TagSelectors(next.Kind, old)
	search := ruleSearch{db: o.Meta.DB, retired: next.Namespace == ""}

	for _, s := range resource.TagSelectors(next.Kind, next.Doc) {
		if slices.ContainsFunc(stored, s.Equal) {
			continue
		}

		err := s.Pattern.CheckNegation()
		if err == nil && next.Kind == resource.RetentionKind {
			err = search.checkSelector(s)
		}
		if err != nil {
			return fmt.Errorf("%w: %s: %w", api.ErrInvalid, s.Path, err)
		}
	}
	return nil
}

// CheckNewTagRules returns an [api.ErrInvalid] if the stored tags show that a rule is written as a regular expression.
func CheckNewTagRules(db *meta.DB, rules ...meta.TagRule) error {
	search := ruleSearch{db: db}
	for _, r := range rules {
		if err := search.checkPattern([]string{r.Repositories}, naming.TagPattern(r.Tags)); err != nil {
			return fmt.Errorf("%w: %w", api.ErrInvalid, err)
		}
	}
	return nil
}

func (s *ruleSearch) checkSelector(selector resource.TagSelector) error {
	if selector.Regex != "" {
		return s.checkRegex(selector.Repositories, selector.Regex)
	}
	return s.checkPattern(selector.Repositories, selector.Pattern)
}

// checkPattern returns an error if a pattern matches stored tags only with * in the place of .*.
func (s *ruleSearch) checkPattern(repositories []string, written naming.TagPattern) error {
	meant := naming.TagPattern(strings.ReplaceAll(string(written), ".*", "*"))
	if meant == written || strings.HasPrefix(string(written), "*") { // no regular expression begins with a star
		return nil
	}

	image := s.missedImage(repositories, written.Matches, meant.Matches)
	if image == "" {
		return nil
	}
	return fmt.Errorf("%q is a pattern, and not a regular expression, so it misses %s; write %q, or if the dot is "+
		"meant, %q", written, image, meant, strings.ReplaceAll(string(written), ".*", ".?*"))
}

// checkRegex returns an error if a regular expression matches stored tags only with .* in the place of *.
func (s *ruleSearch) checkRegex(repositories []string, written string) error {
	meant := strings.NewReplacer(`\.*`, `\..*`, ".*", ".*", "*", ".*").Replace(written)
	if meant == written {
		return nil
	}

	var expressions []*regexp.Regexp
	for _, text := range []string{written, meant} {
		expression, err := new(naming.Budget).Tags(text)
		if err != nil {
			return nil //nolint:nilerr // written is valid, so meant is not what the author means
		}
		expressions = append(expressions, expression)
	}

	image := s.missedImage(repositories, expressions[0].MatchString, expressions[1].MatchString)
	if image == "" {
		return nil
	}
	return fmt.Errorf("%q is a regular expression, and not a pattern, so it misses %s; write %q, or if the repetition "+
		"is meant, {0,} instead of *", written, image, meant)
}

// missedImage returns the name of a tag that meant matches. It returns "" if there is none, or if written matches any
// tag of the repositories.
func (s *ruleSearch) missedImage(repositories []string, written, meant func(tag string) bool) (image string) {
	matched := false
	for _, pattern := range repositories {
		s.findsTag(pattern, func(repo meta.RepoName, t meta.Tag) bool {
			if image == "" && meant(string(t)) {
				image = string(repo) + ":" + string(t)
			}
			matched = written(string(t))
			return matched
		})
		if matched {
			return ""
		}
	}
	return image
}
