package objects

import (
	"fmt"
	"maps"
	"slices"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
)

func (o *Objects) checkBareName(pattern string) error {
	return resource.CheckBareName(o.Meta.DB, pattern)
}

func bareNameAdvice(name string) string {
	return fmt.Sprintf("there is no repository %s; for those below it, name '%[1]s/*'", name)
}

// keepingRules returns rules that keep all tags that a mistaken rule may be meant to keep. One mistake is a namespace
// that is named like a repository (ADR 164). The other is a class such as [!v] (ADR 294). Correcting either could
// delete more.
func (o *Objects) keepingRules(rules []resource.RetentionRule) (keeping []resource.RetentionRule, err error) {
	for _, r := range rules {
		bare, err := resource.BareNamespaces(o.Meta.DB, r.Repos)
		if err != nil {
			return nil, err
		}
		for _, name := range bare {
			keeping = append(keeping, keepAllIn(r.Name, bareNameAdvice(name), name+"/*"))
		}

		if negation := r.Filter.CheckNegation(); negation != nil {
			rule := keepAllIn(r.Name, negation.Error(), r.Repos...)
			rule.Negated = true
			keeping = append(keeping, rule)
		}
	}
	return keeping, nil
}

// keepAllIn returns a rule that keeps all tags of some repositories, because of a mistake in another rule.
func keepAllIn(rule, mistake string, repositories ...string) resource.RetentionRule {
	return resource.RetentionRule{
		Name: rule, Repos: repositories, Tag: func(string) bool { return true }, Mistake: mistake,
	}
}

// RuleProblems returns a problem for each central rule that names a namespace like a repository, or has a class such as
// [!v]. A team gets a warning instead, so that it cannot raise the alerts of the registry.
func (o *Objects) RuleProblems() (all []problem.Problem) {
	rules, _ := o.RetentionRules() // an error is the problem RetentionFails
	for _, r := range rules {
		if r.Mistake == "" || r.Team != "" {
			continue
		}
		reason := problem.RuleNamesNamespace
		if r.Negated {
			reason = problem.RuleNegationInvalid
		}
		all = append(all, reason.New("In retentionpolicy/"+r.Name+": "+r.Mistake+
			". Until then, retention keeps all tags of these repositories.").Affecting("retentionpolicy/"+r.Name))
	}

	unknown := func(err error) []problem.Problem {
		return append(all, problem.StateUnknown.New("cannot check the repositories of rules: "+err.Error()))
	}
	patterns, err := o.repositoryPatterns()
	if err != nil {
		return unknown(err)
	}
	for _, owner := range slices.Sorted(maps.Keys(patterns)) {
		bare, err := resource.BareNamespaces(o.Meta.DB, patterns[owner])
		if err != nil {
			return unknown(err)
		}
		for _, name := range bare {
			all = append(all, problem.RuleNamesNamespace.New("In "+owner+": "+bareNameAdvice(name)+".").Affecting(owner))
		}
	}
	return all
}

// repositoryPatterns returns the patterns of tag rules, webhooks and the scanner, by the description of their owner.
func (o *Objects) repositoryPatterns() (map[string][]string, error) {
	rules, err := ReadTagRules(o.Meta.DB)
	if err != nil {
		return nil, err
	}
	patterns := map[string][]string{}
	for _, r := range rules[""] {
		owner := "the rule for the immutable tags " + r.Tags
		patterns[owner] = append(patterns[owner], r.Repositories)
	}
	for _, kind := range []string{resource.WebhookKind, resource.ScannerKind} {
		k, _ := resource.KindOf(kind)
		stored, err := o.Meta.Resources(kind)
		if err != nil {
			return nil, err
		}
		for _, r := range stored {
			// The part that uses an unreadable object reports it.
			patterns[k.Short+"/"+r.Name], _ = resource.RepositoryPatterns(k, r.Doc)
		}
	}
	return patterns, nil
}
