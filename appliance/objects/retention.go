package objects

import (
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
)

// RetentionRules returns the rules of all RetentionPolicy objects, in the order in which they are compared with a tag.
// If one object cannot be read or has a rule that can match nothing, it returns an error. Otherwise the other rules
// could delete the tags that this object is meant to keep.
func (o *Objects) RetentionRules() (all []resource.RetentionRule, err error) {
	stored, err := o.Meta.Resources(resource.RetentionKind)
	if err != nil {
		return nil, err
	}
	for _, r := range stored {
		rules, err := resource.ReadRetention(r.Doc)
		if err != nil {
			return nil, policyError{err}
		}
		all = append(all, rules...)
	}
	return all, nil
}

// A policyError is an [api.ErrConflict] with only the text of its cause, because the status shows that text.
type policyError struct{ error }

// Is reports whether target is [api.ErrConflict].
func (policyError) Is(target error) bool { return target == api.ErrConflict }
