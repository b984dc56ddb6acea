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

// RetentionRules returns the rules of all RetentionPolicy objects, in the order in which they are compared with a tag.
// If one object cannot be read or has a rule that can match nothing, it returns an error. Otherwise the other rules
// could delete the tags that this object is meant to keep.
func (o *Objects) RetentionRules() (all []resource.RetentionRule, err error) {
	stored, err := o.Meta.Resources(resource.RetentionKind)
	if err != nil {
		return nil, err
	}
	return o.rulesOf(stored)
}

// DraftRetentionRules returns the rules that would be in force after the RetentionPolicy draft is applied.
func (o *Objects) DraftRetentionRules(ctx context.Context, draft []byte) ([]resource.RetentionRule, error) {
	about, err := resource.Identify(draft)
	if err != nil || about.Kind != resource.RetentionKind {
		return nil, fmt.Errorf("%w: the draft must be a %s", api.ErrInvalid, resource.RetentionKind)
	}
	tried, err := o.Apply(ctx, draft, true)
	if err != nil {
		return nil, err
	}
	all, err := o.Meta.Resources(resource.RetentionKind)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(r meta.Resource) bool { return r.Name == about.Metadata.Name })
	all = append(all, meta.Resource{Name: about.Metadata.Name, Doc: tried.Document})
	slices.SortFunc(all, func(a, b meta.Resource) int { return strings.Compare(a.Name, b.Name) })
	return o.rulesOf(all)
}

func (o *Objects) rulesOf(policies []meta.Resource) (all []resource.RetentionRule, err error) {
	for _, r := range policies {
		rules, err := resource.ReadRetention(r.Doc)
		if err != nil {
			return nil, policyError{err}
		}
		all = append(all, rules...)
	}
	keeping, err := o.keepBareNamespaces(all)
	return append(keeping, all...), err
}

// A policyError is an [api.ErrConflict] with only the text of its cause, because the status shows that text.
type policyError struct{ error }

// Is reports whether target is [api.ErrConflict].
func (policyError) Is(target error) bool { return target == api.ErrConflict }
