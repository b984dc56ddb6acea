package resource

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

const delegableDoc = "With metadata.namespace, the administrators of that namespace can change it."

// These are the limits of a policy that a team stores. All teams share the nightly run, which compares each tag with
// the rules of its namespace, and the status, which reads all policies.
const (
	TeamPolicyBytesMax    = 16 << 10
	teamPatternsMax       = 20  // for the repositories of a rule, and for its tags
	teamExpressionSizeMax = 500 // see [naming.Budget]
)

// IsNamespace reports whether name can be the first element of a repository's name.
func IsNamespace(name string) bool {
	repo, err := meta.ParseRepoName(name)
	return err == nil && repo.Namespace() == name
}

// CheckTeamPattern returns an error unless a pattern can match only repositories of a team. A namespace has no
// wildcard, so the prefix is enough.
func CheckTeamPattern(team, pattern string) error {
	if !IsNamespace(team) || !isTeamRepository(team, meta.RepoName(team+"/*")) {
		return fmt.Errorf("%.255q is not a namespace that can have its own rules", team)
	}
	if !strings.HasPrefix(pattern, team+"/") {
		return fmt.Errorf("%.255q: a rule of the namespace %s must begin with %[2]s/, such as %[2]s/*", pattern, team)
	}
	return naming.CheckRepositories(pattern)
}

// patternCheck returns the check for the repository patterns of a team, or for "", those of a central rule.
func patternCheck(team string) func(string) error {
	if team == "" {
		return naming.CheckRepositories
	}
	return func(pattern string) error { return CheckTeamPattern(team, pattern) }
}

// isTeamRepository reports whether a repository is in the namespace of a team, and is not retired.
func isTeamRepository(team string, repo meta.RepoName) bool {
	return repo.Namespace() == team && repo.Original() == repo
}

// ReachesNamespace reports whether the pattern of a rule can match a repository of a namespace. Unlike in a role, each
// star also matches slashes, so only the text before the first star can exclude a namespace.
func ReachesNamespace(pattern, namespace string) bool {
	head, _, hasStar := strings.Cut(pattern, "*")
	prefix := namespace + "/"
	if !hasStar && len(head) <= len(prefix) {
		return meta.MatchGlob(pattern, namespace)
	}
	n := min(len(head), len(prefix))
	return meta.MatchGlob(head[:n], prefix[:n])
}

// MayOverlap returns false only if no name matches a pattern of each list.
func MayOverlap(some, others []string) bool {
	return slices.ContainsFunc(some, func(a string) bool {
		return slices.ContainsFunc(others, func(b string) bool { return mayOverlap(a, b) })
	})
}

func mayOverlap(a, b string) bool {
	a, b = withoutClasses(a), withoutClasses(b)
	i, j := strings.IndexAny(a, "*?"), strings.IndexAny(b, "*?")
	if i < 0 || j < 0 {
		return meta.MatchGlob(a, b) || meta.MatchGlob(b, a)
	}

	endA, endB := a[strings.LastIndexAny(a, "*?")+1:], b[strings.LastIndexAny(b, "*?")+1:]
	endsAgree := strings.HasSuffix(endA, endB) || strings.HasSuffix(endB, endA)
	return a[:min(i, j)] == b[:min(i, j)] && endsAgree
}

// withoutClasses widens a pattern for tags to one with only * and ?, for example v[0-9].1 to v*.
func withoutClasses(pattern string) string {
	if at := strings.IndexAny(pattern, `[\`); at >= 0 {
		return pattern[:at] + "*"
	}
	return pattern
}

// CoveredBy reports whether an earlier rule certainly matches each tag that r matches. It compares only the patterns.
func (r RetentionRule) CoveredBy(earlier RetentionRule) bool {
	return earlier.Filter.covers(r.Filter) && coversAll(earlier.Repos, r.Repos)
}

// HiddenIn returns the repository patterns in which r loses all its tags to an earlier rule for more tags. An earlier
// rule for the same or fewer tags is the usual way to make an exception, so it hides nothing. Neither does an earlier
// rule that keeps all its tags, because it exempts its repositories from deletion.
func (r RetentionRule) HiddenIn(earlier RetentionRule) (patterns []string) {
	if earlier.KeepsAll() || !earlier.Filter.covers(r.Filter) || r.Filter.covers(earlier.Filter) {
		return nil
	}

	for _, own := range r.Repos {
		if coversAll(earlier.Repos, []string{own}) {
			patterns = append(patterns, own)
			continue
		}
		for _, other := range earlier.Repos {
			if mayOverlap(own, other) && !slices.Contains(patterns, other) {
				patterns = append(patterns, other)
			}
		}
	}
	return patterns
}

// covers reports whether f certainly matches each tag that narrow matches.
func (f TagFilter) covers(narrow TagFilter) bool {
	if f.TagRegex != "" && f.TagRegex != narrow.TagRegex {
		return false
	}
	if f.Semver != "" && f.Semver != narrow.Semver {
		return false
	}

	tags := narrow.Tags
	if len(tags) == 0 {
		tags = []string{"*"}
	}
	return len(f.Tags) == 0 || coversAll(f.Tags, tags)
}

// coversAll reports whether each narrow pattern matches only names that one of the wide patterns matches.
func coversAll(wide, narrow []string) bool {
	for _, n := range narrow {
		if !slices.ContainsFunc(wide, func(w string) bool { return covers(w, n) }) {
			return false
		}
	}
	return true
}

// covers reports whether wide certainly matches each name that narrow matches.
func covers(wide, narrow string) bool {
	if strings.ContainsAny(wide, `?[\`) {
		return wide == narrow || naming.TagPattern(wide).Covers(naming.TagPattern(narrow))
	}
	return meta.MatchGlob(wide, withoutClasses(narrow))
}

// MayHide returns false only if a central rule matches none of the tags that the rule of a team matches.
func (r RetentionRule) MayHide(ofTeam RetentionRule) bool {
	reaching := slices.DeleteFunc(slices.Clone(r.Repos), func(p string) bool { return !ReachesNamespace(p, ofTeam.Team) })
	if !MayOverlap(reaching, ofTeam.Repos) {
		return false
	}
	return len(r.Filter.Tags) == 0 || len(ofTeam.Filter.Tags) == 0 || MayOverlap(r.Filter.Tags, ofTeam.Filter.Tags)
}

// Retention returns the object of a RetentionPolicy, or nil for other kinds.
func (d Document) Retention() *RetentionObject {
	o, _ := d.object.(*RetentionObject)
	return o
}

// CheckTeamLimits returns an error if a valid policy is too expensive for a team to store.
func (o *RetentionObject) CheckTeamLimits() error {
	doc, err := encode(o) // the aliases of YAML are expanded now
	if err != nil {
		return err
	}
	if len(doc) > TeamPolicyBytesMax {
		return fmt.Errorf("the policy has %d bytes: expected at most %d", len(doc), TeamPolicyBytesMax)
	}
	var p problems
	for i, r := range o.Spec.Rules {
		at := "spec.rules[" + itoa(i) + "]"
		if n := max(len(r.Repositories), len(r.Tags)); n > teamPatternsMax {
			p.add(at, "%d patterns: expected at most %d", n, teamPatternsMax)
		}
		var b naming.Budget
		r.validate(&p, at, &b)
		if b.Spent() > teamExpressionSizeMax {
			p.add(at+".tagRegex", "is over the limit of %d characters and instructions; use + or * instead of counts",
				teamExpressionSizeMax)
		}
	}
	return p.err()
}
