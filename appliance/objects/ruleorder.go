package objects

import (
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// PlannedPolicies has the central retention policies that one request changes, in their order.
type PlannedPolicies []*Policy

// PlanPolicies decodes policies by their names. The documents are as they would be stored, and nil for a policy that
// the request drops.
func PlanPolicies(docs map[string][]byte) (planned PlannedPolicies) {
	for name, doc := range docs {
		planned = append(planned, readPolicy(meta.Resource{Name: name, Doc: doc}))
	}
	slices.SortFunc(planned, comparePolicies)
	return planned
}

type plannedKey struct{}

// WithPlannedPolicies returns a context in which an apply checks the order of rules as it is after the entire request.
func WithPlannedPolicies(ctx context.Context, planned PlannedPolicies) context.Context {
	return context.WithValue(ctx, plannedKey{}, planned)
}

// applyTo returns the policies after the request, in their order. A dropped policy remains, without rules. Unless p is
// empty, stored must have only central policies.
func (p PlannedPolicies) applyTo(stored []*Policy) []*Policy {
	if len(p) == 0 {
		return stored
	}
	all := slices.Concat(p, stored)
	slices.SortStableFunc(all, comparePolicies)
	return slices.CompactFunc(all, func(a, b *Policy) bool { return a.Name == b.Name })
}

// A ruleOrder has the retention rules of a policy among those of the other policies, in the order in which they apply.
type ruleOrder struct {
	all        []resource.RetentionRule
	start, end int // of the policy's own rules
}

// orderOf returns the order for a policy. It leaves out invalid policies, because they stop all retention. For the
// policy of a team, it has no other policies, because [HiddenRules] compares those. planned may be nil.
func (o *Objects) orderOf(team string, policy []byte, planned PlannedPolicies) (ruleOrder, error) {
	own, _ := resource.ReadRetention(policy)
	if team != "" {
		return ruleOrder{own, 0, len(own)}, nil
	}

	earlier, later, err := o.policiesAround("", policy, planned)
	all := readableRules(slices.Concat(earlier, []*Policy{{Rules: own}}, later))
	start := 0
	for _, p := range earlier {
		start += len(p.Rules)
	}
	return ruleOrder{all, start, start + len(own)}, err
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
		return "policies apply in the order of their names"
	}
	return ""
}

func (r ruleOrder) isOwn(at int) bool { return at >= r.start && at < r.end }

// neverApplies describes a rule that an earlier one covers.
func (r ruleOrder) neverApplies(first, second int) string {
	return fmt.Sprintf("%s never applies, because %s comes first and matches all its tags; %s",
		r.all[second].Name, r.all[first].Name, r.advice(first, second))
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

// checkRuleOrder returns an error if a change lets retention delete the tags that another rule should keep (I21). old
// is the stored policy, or nil. Its faults do not count, so that a user can still suspend it.
func (o *Objects) checkRuleOrder(ctx context.Context, next meta.Resource, old []byte) error {
	if next.Kind != resource.RetentionKind {
		return nil
	}

	planned, _ := ctx.Value(plannedKey{}).(PlannedPolicies)
	order, err := o.orderOf(next.Namespace, next.Doc, planned)
	overruled := order.overruled()
	if err != nil || len(overruled) == 0 {
		return err
	}

	if old != nil {
		before, err := o.orderOf(next.Namespace, old, nil)
		if err != nil || len(overruled) <= len(before.overruled()) {
			return err
		}
	}
	return fmt.Errorf("%w: %s", api.ErrInvalid, overruled[0])
}
