package objects

import (
	"fmt"
	"slices"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// This file has the warnings about rules without effect (ADR 243). They need a search, so only a new or changed object
// gets them.

// UnmatchedTagRule returns a warning if a rule protects no tag.
func UnmatchedTagRule(db *meta.DB, rule meta.TagRule) []string {
	name := "the rule for " + rule.Tags
	if rule.Except != "" {
		name += " except " + rule.Except
	}

	s := ruleSearch{db: db}
	return s.unmatched(name, []string{rule.Repositories}, rule.Protects)
}

// idleRules returns warnings about the rules of an object that have no effect. Other warnings report an object that
// cannot be read.
func (o *Objects) idleRules(r meta.Resource) (warnings []string) {
	s := ruleSearch{db: o.Meta.DB}
	switch r.Kind {
	case resource.RetentionKind:
		rules, _ := resource.ReadRetention(r.Doc)
		s.retired = r.Namespace == "" // as in [resource.RetentionRule.Repo]
		for _, rule := range rules {
			matches := func(_ meta.RepoName, t meta.Tag) bool { return rule.Tag(string(t)) }
			warnings = append(warnings, s.unmatched(rule.Name, rule.Repos, matches)...)
		}
		return append(warnings, o.coveredRules(r, rules)...)

	case resource.ScannerKind:
		scanner, _ := resource.ReadScanner(r.Doc)
		return s.unmatched("spec.gate", scanner.Gated(), nil)

	case resource.QuotaKind:
		quota, _ := resource.ReadQuota(r.Doc)
		pattern := string(quota.Repository)
		if pattern == "" {
			pattern = quota.Namespace + "/*"
		}
		// A repository without a slash is in the namespace of its own name.
		found := s.findsRepository(pattern) || quota.Repository == "" && s.findsRepository(quota.Namespace)
		if !found && !s.isEmpty() {
			return []string{"no repository matches " + pattern + " yet"}
		}
	}
	return nil
}

// coveredRules returns a warning for each retention rule that can never apply, if that rule or the rule that covers it
// is among the policy's own.
func (o *Objects) coveredRules(policy meta.Resource, own []resource.RetentionRule) (warnings []string) {
	var earlier, later []resource.RetentionRule
	if policy.Namespace == "" { // [HiddenRules] compares the policy of a team with other policies
		earlier, later, _ = o.rulesAround("", policy.Doc)
	}

	check := func(rule resource.RetentionRule, before []resource.RetentionRule, order string) {
		if at := slices.IndexFunc(before, rule.CoveredBy); at >= 0 {
			warnings = append(warnings, fmt.Sprintf("%s never applies, because %s comes first and matches all its tags; %s",
				rule.Name, before[at].Name, order))
		}
	}

	const byName = "policies apply in the order of their names"
	for i, rule := range own {
		if slices.ContainsFunc(earlier, rule.CoveredBy) {
			check(rule, earlier, byName)
		} else {
			check(rule, own[:i], "put the special rule first")
		}
	}
	for _, rule := range later {
		check(rule, own, byName)
	}
	return warnings
}
