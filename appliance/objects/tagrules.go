package objects

import (
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// rulesLock is the lock for changes of the rules for immutable tags.
const rulesLock = "tag-rules"

// SetTagRules is [api.Operator.SetTagRules]. It also returns the rules that are new.
func (o *Objects) SetTagRules(
	ctx context.Context, was string, rules []meta.TagRule, actor string,
) (added []meta.TagRule, err error) {
	for i, r := range rules {
		if r.Repositories == "" || r.Tags == "" {
			return nil, fmt.Errorf("%w: rule %d needs a pattern for repositories and one for tags; * matches all",
				api.ErrInvalid, i+1)
		}
	}
	err = o.Meta.Locked(ctx, rulesLock, func(ctx context.Context) error {
		now, err := o.Meta.TagRules()
		if err != nil {
			return err
		}
		if was != "" && was != api.TagRulesVersion(now) {
			return fmt.Errorf("%w: the rules were changed meanwhile; try again", api.ErrConflict)
		}
		added = slices.DeleteFunc(slices.Clone(rules), func(r meta.TagRule) bool { return slices.Contains(now, r) })
		for _, r := range added { // a stored rule must not block other changes
			if err := naming.CheckTagRule(r.Repositories, r.Tags, r.Except); err != nil {
				return fmt.Errorf("%w: %w", api.ErrInvalid, err)
			}
		}
		return o.Meta.SetTagRules(ctx, rules, actor)
	})
	return added, err
}
