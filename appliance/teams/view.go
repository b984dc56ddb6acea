package teams

import (
	"encoding/json"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// centralStopped replaces the error of a central policy, which may name other namespaces.
const centralStopped = "a central policy has a mistake, so no tag is deleted until " + registryAdmin + " corrects it"

// A view is the part of the registry whose rules a reader gets.
type view struct {
	everything bool
	namespaces []string      // sorted
	repository meta.RepoName // if set, only this repository of the namespaces
}

// reaches reports whether a repository pattern can match in the view.
func (v view) reaches(pattern string) bool {
	if v.repository != "" {
		return meta.MatchGlob(pattern, string(v.repository))
	}
	return v.everything ||
		slices.ContainsFunc(v.namespaces, func(n string) bool { return resource.ReachesNamespace(pattern, n) })
}

// isReachedBy reports whether a rule applies in one of the view's namespaces. Only then can it hide a rule of the team.
func (v view) isReachedBy(rule resource.RetentionRule) bool {
	return slices.ContainsFunc(rule.Repos, view{namespaces: v.namespaces}.reaches)
}

// narrow returns a policy with only the rules and patterns that reach the view. It omits labels and annotations, which
// may be about other namespaces.
func (v view) narrow(r meta.Resource) (*resource.RetentionObject, error) {
	var whole resource.RetentionObject
	err := json.Unmarshal(r.Doc, &whole)
	part := &resource.RetentionObject{TypeMeta: whole.TypeMeta}
	part.Namespace, part.Name, part.CreationTimestamp = r.Namespace, r.Name, whole.CreationTimestamp
	part.Spec.Suspend = whole.Spec.Suspend
	for _, rule := range whole.Spec.Rules {
		rule.Repositories = slices.DeleteFunc(rule.Repositories, func(pattern string) bool { return !v.reaches(pattern) })
		if len(rule.Repositories) > 0 {
			part.Spec.Rules = append(part.Spec.Rules, rule)
		}
	}
	return part, err
}

func (t *Teams) rulesIn(v view) (api.Rules, error) {
	rules := api.Rules{Policies: []api.PolicySummary{}, TagRules: []api.OwnedTagRule{}}
	protecting, err := objects.ReadTagRules(t.Meta.DB)
	if err != nil {
		return rules, err
	}
	for _, rule := range protecting.All() {
		if v.reaches(rule.Repositories) {
			rules.TagRules = append(rules.TagRules, rule)
		}
	}
	if err := t.addPolicies(&rules, v); err != nil || rules.Stopped != "" {
		return rules, err
	}
	if rules.NextRun, err = t.NextRun(); err != nil { // tag rules must remain changeable
		rules.Stopped = "the schedule cannot be read: " + err.Error()
	}
	return rules, nil
}

func (t *Teams) policiesIn(v view) ([]*objects.Policy, error) {
	if v.everything {
		return t.Objects.Policies()
	}
	return t.Objects.PoliciesFor(v.namespaces...)
}

// addPolicies adds the policies that apply in a view, each with the reasons why it may not do what it says.
func (t *Teams) addPolicies(rules *api.Rules, v view) error {
	policies, err := t.policiesIn(v)
	if err != nil {
		return err
	}
	var central []resource.RetentionRule // the central policies come first
	stopped := map[string]bool{}         // by owner
	for _, r := range policies {
		own, mistake := r.Rules, r.Mistake
		if r.Namespace == "" && mistake == nil && !v.everything && !slices.ContainsFunc(own, v.isReachedBy) {
			continue // the policy is only about other teams
		}

		part, _ := v.narrow(r.Resource) // mistake has the error
		summary := api.SummarizePolicy(part)
		if r.Namespace == "" {
			summary.Stopped = mistake != nil
			central = append(central, own...)
		} else if err := t.addWarnings(&summary, central, own, mistake); err != nil {
			return err
		}
		stopped[r.Namespace] = stopped[r.Namespace] || summary.Stopped
		listsEmpty := r.Namespace != "" && v.repository == ""
		if len(summary.Rules) > 0 || listsEmpty || v.everything {
			rules.Policies = append(rules.Policies, summary)
		}
	}
	for i, p := range rules.Policies {
		rules.Policies[i].Stopped = stopped[""] || stopped[p.Namespace]
	}
	if stopped[""] {
		rules.Stopped = centralStopped
	}
	return nil
}

// addWarnings completes the summary of a team's policy. own and mistake are the results of reading the policy.
func (t *Teams) addWarnings(s *api.PolicySummary, central, own []resource.RetentionRule, mistake error) error {
	switch cache, err := t.Objects.IsCache(s.Namespace); {
	case err != nil:
		return err
	case cache:
		s.Stopped, s.Warnings = true, []string{objects.OnlyCentralRules(s.Namespace)}
	case mistake != nil:
		s.Stopped, s.Warnings = true, []string{mistake.Error()}
	default:
		s.Warnings = objects.HiddenRules(central, own)
		for _, rule := range own {
			if err := rule.Filter.CheckNegation(); err != nil {
				s.Warnings = append(s.Warnings, rule.Name+" keeps all tags of its repositories, because "+err.Error())
			}
		}
	}
	return nil
}
