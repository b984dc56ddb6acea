package declare

import (
	"context"
	"errors"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Manages reports whether a user or a token is a member of a set.
func (s *Syncer) Manages(subject meta.Grantee) (bool, error) {
	m, err := memberKind.Get(s.Meta.DB, string(subject.Kind), fingerprint(subject.Name))
	if errors.Is(err, meta.ErrNotFound) {
		return false, nil
	}
	return m.Set != "", err
}

// WarnOfDeclaredRules warns a team that has changed or removed tag rules, if a sync will undo that.
func (s *Syncer) WarnOfDeclaredRules(ctx context.Context, namespace string, rules []meta.TagRule) {
	for _, rule := range rules {
		name := ruleName(api.OwnedTagRule{TagRule: rule, Namespace: namespace})
		for _, warning := range s.setWarnings(itemKey{resource.TagRuleKind, name}) {
			outcome.Warn(ctx, "the rule for "+rule.Tags+" in "+rule.Repositories+": "+warning)
		}
	}
}

// SetOf returns the set of files to which an object belongs, or "".
func (s *Syncer) SetOf(kind, name string) (string, error) {
	var m setMember
	err := memberKind.Load(s.Meta.DB, kind, fingerprint(name), &m)
	return m.Set, err
}

// setWarnings returns the warning for a change by hand, if the object is a member of a set.
func (s *Syncer) setWarnings(k itemKey) []string {
	set, err := s.SetOf(k.kind, k.name)
	if err != nil {
		return []string{"cannot read whether it belongs to a set: " + err.Error()}
	}
	if set == "" {
		return nil
	}
	return []string{memberWarning(set)}
}
