package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// PlannedPolicies has the retention policies that one request changes, in their order.
type PlannedPolicies []*Policy

// PlanPolicies decodes policies by their full names. The documents are as they would be stored, and nil for a policy
// that the request drops.
func PlanPolicies(docs map[string][]byte) (planned PlannedPolicies) {
	k, _ := resource.KindOf(resource.RetentionKind)
	for name, doc := range docs {
		r := meta.Resource{Doc: doc}
		r.Namespace, r.Name = k.Place(name)
		planned = append(planned, readPolicy(r))
	}
	slices.SortFunc(planned, comparePolicies)
	return planned
}

type plannedKey struct{}

// WithPlannedPolicies returns a context in which an apply checks the order of rules as it is after the entire request.
func WithPlannedPolicies(ctx context.Context, planned PlannedPolicies) context.Context {
	return context.WithValue(ctx, plannedKey{}, planned)
}

// applyTo returns the policies after the request, in their order. A dropped policy remains, without rules.
func (p PlannedPolicies) applyTo(stored []*Policy) []*Policy {
	if len(p) == 0 {
		return stored
	}
	all := slices.Concat(p, stored)
	slices.SortStableFunc(all, comparePolicies)
	return slices.CompactFunc(all, func(a, b *Policy) bool { return comparePolicies(a, b) == 0 })
}

// A ruleOrder has the retention rules of a policy among those of its owner's other policies, in the order in which they
// apply.
type ruleOrder struct {
	all        []resource.RetentionRule
	start, end int // of the policy's own rules
}

// orderOf returns the order for a policy. It leaves out invalid policies, because they stop all retention. For the
// policy of a team, it has no central policies, because [HiddenRules] compares those. planned may be nil.
func (o *Objects) orderOf(policy meta.Resource, planned PlannedPolicies) (ruleOrder, error) {
	stored, err := o.PoliciesFor(policy.Namespace)

	var earlier, later []resource.RetentionRule
	for _, p := range planned.applyTo(stored) {
		switch {
		case p.Namespace != policy.Namespace:
		case p.Name < policy.Name:
			earlier = append(earlier, p.Rules...)
		case p.Name > policy.Name:
			later = append(later, p.Rules...)
		}
	}

	own, _ := resource.ReadRetention(policy.Doc)
	return ruleOrder{slices.Concat(earlier, own, later), len(earlier), len(earlier) + len(own)}, err
}

// rivals returns the range of the earlier rules that a rule must be compared with, so that one of the two rules is the
// policy's own. Comparing all pairs would take time with the square of all rules.
func (r ruleOrder) rivals(at int) (start, end int) {
	if r.isOwn(at) {
		return 0, at
	}
	return r.start, r.end
}

// advice returns how to swap two rules, or "" if neither is the policy's own.
func (r ruleOrder) advice(first, second int) string {
	firstIsOwn, secondIsOwn := r.isOwn(first), r.isOwn(second)
	switch {
	case firstIsOwn && secondIsOwn:
		return "put the special rule first"
	case firstIsOwn || secondIsOwn:
		return "policies apply in the order of their names, so rename one"
	}
	return ""
}

func (r ruleOrder) isOwn(at int) bool { return at >= r.start && at < r.end }

// neverApplies describes a rule that an earlier one covers.
func (r ruleOrder) neverApplies(first, second int) string {
	return fmt.Sprintf("%s never applies, because %s comes first and matches all its tags; %s",
		r.all[second].Name, r.all[first].Name, r.advice(first, second))
}

// appliesPartly describes a rule that loses the repositories lost to an earlier one.
func (r ruleOrder) appliesPartly(first, second int, lost []string) string {
	return fmt.Sprintf("%s does not apply in %.200s, because %s comes first and matches all its tags there; %s",
		r.all[second].Name, strings.Join(lost, ", "), r.all[first].Name, r.advice(first, second))
}

// overruled describes each rule for some tags that loses them all to an earlier rule that deletes more tags. One of the
// two rules is the policy's own.
func (r ruleOrder) overruled() (all []string) {
	for at := r.start; at < len(r.all); at++ {
		rule := r.all[at]
		if start, end := r.rivals(at); !slices.ContainsFunc(r.all[start:end], rule.CoveredBy) {
			continue
		}
		first := slices.IndexFunc(r.all[:at], rule.CoveredBy)
		if first >= 0 && r.advice(first, at) != "" && len(rule.HiddenIn(r.all[first])) > 0 {
			all = append(all, r.neverApplies(first, at))
		}
	}
	return all
}

// partlyOverruled is like overruled for rules that lose only some repositories, and only to another policy. Within one
// policy, the author has chosen the order. It describes the first loss, and counts the lost patterns of all.
func (r ruleOrder) partlyOverruled() (firstLoss string, patterns int) {
	for at := r.start; at < len(r.all); at++ {
		rule := laterRule{RetentionRule: r.all[at], before: r.all[:at]}
		for first, end := r.rivals(at); first < end; first++ {
			if r.isOwn(first) && r.isOwn(at) {
				break
			}

			lost := rule.lostRepositories(first)
			if len(lost) > 0 && patterns == 0 {
				firstLoss = r.appliesPartly(first, at, lost) + "; to keep this order, put both rules into one policy"
			}
			patterns += len(lost)
		}

		losses := r.lostTagPatterns(at)
		if len(losses) > 0 && patterns == 0 {
			firstLoss = losses[0] + "; to keep this order, put both rules into one policy"
		}
		patterns += len(losses)
	}
	return firstLoss, patterns
}

// lostTagPatterns describes each of a rule's several tag patterns that a deleting rule of another policy overrules.
func (r ruleOrder) lostTagPatterns(at int) (losses []string) {
	rule := r.all[at]
	if len(rule.Filter.Tags) < 2 {
		return nil
	}

	start, end := r.rivals(at)
	for _, pattern := range rule.Filter.Tags {
		part := rule
		part.Filter.Tags = []string{pattern}
		if !slices.ContainsFunc(r.all[start:end], part.CoveredBy) {
			continue
		}

		first := slices.IndexFunc(r.all[:at], part.CoveredBy)
		if r.isOwn(first) == r.isOwn(at) || rule.CoveredBy(r.all[first]) || len(part.HiddenIn(r.all[first])) == 0 {
			continue
		}
		loss := fmt.Sprintf("%s does not apply to the tags %.200s, because %s comes first and matches them; %s",
			rule.Name, pattern, r.all[first].Name, r.advice(first, at))
		losses = append(losses, loss)
	}
	return losses
}

// checkRuleOrder returns an error if a change lets retention delete the tags that another rule should keep (I21). old
// is the stored policy, or nil. Its faults do not count, so that a user can still suspend it.
func (o *Objects) checkRuleOrder(ctx context.Context, next meta.Resource, old []byte) error {
	if next.Kind != resource.RetentionKind {
		return nil
	}

	planned, _ := ctx.Value(plannedKey{}).(PlannedPolicies)
	after, err := o.orderOf(next, planned)
	overruled := after.overruled()
	firstLoss, lost := after.partlyOverruled()
	if err != nil || len(overruled)+lost == 0 {
		return err
	}

	before, err := o.orderOf(meta.Resource{Namespace: next.Namespace, Name: next.Name, Doc: old}, nil)
	overruledBefore := len(before.overruled())
	_, lostBefore := before.partlyOverruled()
	switch {
	case err != nil:
		return err
	case len(overruled) > overruledBefore:
		return fmt.Errorf("%w: %s", api.ErrInvalid, overruled[0])
	case len(overruled)+lost > overruledBefore+lostBefore:
		return fmt.Errorf("%w: %s", api.ErrInvalid, firstLoss)
	}
	return nil
}
