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

// keepBareNamespaces returns rules that keep all tags below each namespace that a rule names like a repository. That
// rule may be meant to keep tags from later rules. Widening it could delete more (ADR 164).
func (o *Objects) keepBareNamespaces(rules []resource.RetentionRule) (keeping []resource.RetentionRule, err error) {
	for _, r := range rules {
		bare, err := resource.BareNamespaces(o.Meta.DB, r.Repos)
		if err != nil {
			return nil, err
		}
		for _, name := range bare {
			keeping = append(keeping, keepAllBelow(name, r.Name, bareNameAdvice(name)))
		}
	}
	return keeping, nil
}

// keepAllBelow returns a rule that keeps all tags below a name, because of a mistake in another rule.
func keepAllBelow(name, rule, mistake string) resource.RetentionRule {
	return resource.RetentionRule{
		Name: rule, Repos: []string{name + "/*"}, Tag: func(string) bool { return true }, Mistake: mistake,
	}
}

// BareNameProblems returns a problem for each central rule that names a namespace like a repository. A team gets a
// warning instead, so that it cannot raise the alerts of the registry.
func (o *Objects) BareNameProblems() (all []problem.Problem) {
	rules, _ := o.RetentionRules() // an error is the problem RetentionFails
	for _, r := range rules {
		if r.Mistake != "" && r.Team == "" {
			all = append(all, problem.RuleNamesNamespace.New("In retentionpolicy/"+r.Name+": "+r.Mistake+
				". Until then, retention keeps all their tags.").Affecting("retentionpolicy/"+r.Name))
		}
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
