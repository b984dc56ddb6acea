package objects

import (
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

// changeWarnings returns the warnings that only a new or changed object gets. doc is its stored form.
func (o *Objects) changeWarnings(d resource.Document, doc []byte) []string {
	r := meta.Resource{Kind: d.Kind.Name, Doc: doc}
	r.Namespace, r.Name = d.Kind.Place(d.Name)
	return append(d.TinyLimits(), o.idleRules(r)...)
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
		return append(warnings, o.coveredRules(r)...)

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

// partlyHiddenMax limits the warnings about partly hidden rules, because each pair of rules can have one.
const partlyHiddenMax = 20

// coveredRules returns a warning for each retention rule that never applies, or not in some of its repositories. That
// rule or the rule that hides it must be among the policy's own.
func (o *Objects) coveredRules(policy meta.Resource) (warnings []string) {
	order, _ := o.orderOf(policy, nil) // the apply has just checked the order

	var partly []string
	for at := order.start; at < len(order.all); at++ {
		rule := laterRule{RetentionRule: order.all[at], before: order.all[:at]}
		for first, end := order.rivals(at); first < end; first++ {
			other := order.all[first]
			if rule.CoveredBy(other) {
				warnings = append(warnings, order.neverApplies(first, at))
				break
			}
			if len(partly) == partlyHiddenMax {
				continue
			}
			if lost := rule.lostRepositories(first); len(lost) > 0 {
				partly = append(partly, order.appliesPartly(first, at, lost))
			}
		}
	}
	return append(warnings, partly...)
}

// A laterRule is a rule with the rules before it. It searches these only once for each question, because each pair of
// rules would otherwise repeat the search.
type laterRule struct {
	resource.RetentionRule
	before    []resource.RetentionRule
	covered   *bool          // whether the rule never applies; nil until that is needed
	decidedBy map[string]int // by pattern, the first rule that matches all its tags, or -1
}

// lostRepositories returns the patterns in which r loses its tags to r.before[at]. It leaves out the patterns in which
// a still earlier rule decides about these tags. A rule that never applies has a warning of its own.
func (r *laterRule) lostRepositories(at int) []string {
	patterns := r.HiddenIn(r.before[at])
	if len(patterns) > 0 && r.covered == nil {
		r.covered, r.decidedBy = new(slices.ContainsFunc(r.before, r.CoveredBy)), map[string]int{}
	}
	if len(patterns) == 0 || *r.covered {
		return nil
	}

	return slices.DeleteFunc(patterns, func(pattern string) bool {
		first, known := r.decidedBy[pattern]
		if !known {
			part := r.RetentionRule
			part.Repos = []string{pattern}
			first = slices.IndexFunc(r.before, part.CoveredBy)
			r.decidedBy[pattern] = first
		}
		return first >= 0 && first < at
	})
}
