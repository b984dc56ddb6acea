package declare

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A planStep is the plan for one object.
type planStep struct {
	item
	api.Applied
	target  string                      // the name of the object in the audit log
	change  func(context.Context) error // nil if the object stays as it is
	removes bool
	silent  bool // only the record changes, and users need not know

	// before and after are the records to store around the change. They are nil without a set.
	before, after *setMember
}

func newPlanStep(i item) *planStep {
	name := i.key().String()
	return &planStep{item: i, target: name, Applied: api.Applied{Object: name, Result: api.ResultUnchanged}}
}

// isMistake reports whether an error is about a document. Other errors mean that the registry cannot plan now.
func isMistake(err error) bool {
	return errors.Is(err, api.ErrInvalid) || errors.Is(err, api.ErrConflict) || errors.Is(err, meta.ErrConflict) ||
		errors.Is(err, meta.ErrLevel)
}

func mistake(format string, args ...any) error {
	return fmt.Errorf("%w: %w", api.ErrInvalid, fmt.Errorf(format, args...))
}

// plan returns all steps of the request in their order. It changes nothing. Its error lists all mistakes.
func (r *syncRun) plan(ctx context.Context, items []item) (steps []*planStep, err error) {
	var kinds []string
	for _, k := range append(resource.Kinds(), resource.Views()...) {
		kinds = append(kinds, k.Name)
	}
	if r.state, err = r.readState(kinds...); err != nil {
		return nil, err
	}
	if r.Delete {
		return r.planRemovals(ctx, items)
	}
	r.state.index(items)
	var mistakes []error
	for _, i := range items {
		switch s, err := r.planOne(ctx, i); {
		case isMistake(err):
			mistakes = append(mistakes, i.errorAt(err))
		case err != nil:
			return nil, fmt.Errorf("%s: %w", i.key(), err)
		default:
			steps = append(steps, s)
		}
	}
	if mistakes = append(mistakes, r.checkAcrossSteps(steps)...); len(mistakes) > 0 || !r.Prune {
		return steps, refusal(mistakes)
	}
	removals, err := r.planRemovals(ctx, r.droppedMembers())
	if err != nil {
		return nil, err
	}
	return r.withRemovals(steps, removals)
}

// index prepares the state for a plan.
func (st *storedState) index(items []item) {
	st.holders, st.revoked, st.folded = map[string]string{}, map[string]string{}, map[string]string{}
	st.gone, st.planned, st.admins = map[resource.Subject]bool{}, map[itemKey]bool{}, map[string]bool{}
	for _, i := range items {
		st.planned[i.key()] = true
	}
	for name, a := range st.accounts {
		st.admins[name] = a.Admin && !auth.Disabled(a) && !isStopped(a)
	}
	for name, t := range st.tokens {
		st.holders[auth.TokenHash(t)] = name
	}
	for k, m := range st.members {
		field := hashField(k.kind)
		if field == "" {
			continue
		}
		st.gone[k.subject()] = m.Applied[field] != "" && st.hashOf(k) == ""
		if k.kind == resource.TokenKind {
			for _, sum := range append(slices.Clone(m.Revoked), m.revokedNow(field, st.hashOf(k))) {
				st.revoked[sum] = k.name
			}
		}
	}
}

// isStopped reports whether an LDAP directory has suspended an account.
func isStopped(a meta.Account) bool {
	m, _ := auth.MemberOf(a)
	return m.Stopped != ""
}

// planOne returns the step that stores an item.
func (r *syncRun) planOne(ctx context.Context, i item) (s *planStep, err error) {
	s = newPlanStep(i)
	last := r.state.members[i.key()]
	if r.Set != "" {
		if err := r.checkSet(i, last); err != nil {
			return nil, err
		}
		s.after = last.clone()
		s.after.Name, s.after.Set, s.after.Pending, s.after.Renewal = i.name, r.Set, "", nil
	}
	switch value := i.value.(type) {
	case resource.UserSpec:
		err = r.planUser(ctx, s, value)
	case resource.TokenSpec:
		err = r.planToken(s, value)
	case meta.Binding:
		err = r.planBinding(s, value)
	case resource.NamespaceSpec:
		err = r.planNamespace(s, value)
	case meta.TagRule:
		err = r.planRule(s, value)
	default:
		err = r.planObject(ctx, s)
	}
	if s.after != nil { // the new fingerprints count only when the object has the new values
		s.before = s.after.clone()
		s.before.Applied, s.before.Pending = last.Applied, s.after.Applied[hashField(i.kind.Name)]
		s.after.Renewal = nil
	} else if last.Set != "" && s.change != nil {
		s.Warnings = append(s.Warnings, "it belongs to the set "+last.Set+", so the next sync may change it again")
	}
	return s, err
}

// checkSet returns an error if an object belongs to another set. A deleted one is free.
func (r *syncRun) checkSet(i item, last setMember) error {
	if last.Set == "" || last.Set == r.Set {
		return nil
	}
	exists, err := r.exists(i)
	if err != nil || !exists {
		return err
	}
	return mistake("it belongs to the set %s; remove it from these files, or first prune or delete it there", last.Set)
}

func (r *syncRun) exists(i item) (bool, error) {
	if i.kind.IsView() {
		return r.state.specOf(i.key()) != nil, nil
	}
	return r.Objects.Has(i.kind, i.name)
}

// differs notes the changes that turn a view into next, and reports whether there are any.
func (r *syncRun) differs(s *planStep, next any) (_ bool, err error) {
	old := r.state.specOf(s.key())
	if s.Changes, err = s.kind.ViewChanges(old, next); err != nil {
		return false, err
	}
	switch {
	case old == nil:
		s.Result = api.ResultCreated
	case len(s.Changes) > 0:
		s.Result = api.ResultConfigured
	}
	return s.Result != api.ResultUnchanged, nil
}

// checkAcrossSteps returns the mistakes that no single step shows.
func (r *syncRun) checkAcrossSteps(steps []*planStep) (mistakes []error) {
	adminRemains := slices.Contains(slices.Collect(maps.Values(r.state.admins)), true)
	rules := len(r.state.rules)
	for _, s := range steps {
		switch was := r.state.accounts[s.name]; {
		case s.change == nil:
		case s.kind.Name == resource.UserKind && !adminRemains && was.Admin && !auth.Disabled(was):
			mistakes = append(mistakes, s.errorAt(errors.New("no enabled administrator would remain; "+
				"add a User with admin: true and a passwordHash")))
		case s.kind.Name == resource.TagRuleKind && s.Result == api.ResultCreated:
			if rules++; rules == rulesMax+1 {
				mistakes = append(mistakes, s.errorAt(fmt.Errorf("a registry has at most %d tag rules; use patterns", rulesMax)))
			}
		}
	}
	return mistakes
}
