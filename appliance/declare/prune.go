package declare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// These are reasons to keep an object.
const (
	protectsImages = "without it, images may be deleted" // stored records have this text
	keptAdmin      = "files never delete an administrator; first set admin: false and remove the role cluster-admin, " +
		"or run skerry user delete"
)

// droppedMembers returns the members of the set that the files no longer name.
func (r *syncRun) droppedMembers() (items []item) {
	for k := range r.state.members {
		if kind, known := resource.KindOf(k.kind); known && r.isDropped(k) {
			items = append(items, item{kind: kind, name: k.name})
		}
	}
	slices.SortFunc(items, inOrder)
	return items
}

// isDropped reports whether the request prunes a set, and its files no longer name this member.
func (r *syncRun) isDropped(k itemKey) bool {
	return r.Prune && r.state.members[k].Set == r.Set && !r.state.planned[k]
}

// unprunedMax limits the names in the warning of warnOfUnpruned.
const unprunedMax = 10

// warnOfUnpruned names the members of the set that the files no longer have, if the request does not prune them.
func (r *syncRun) warnOfUnpruned(ctx context.Context) error {
	if r.Set == "" || r.Prune || r.Delete {
		return nil
	}
	var names []string
	for k, member := range r.state.members {
		kind, known := resource.KindOf(k.kind)
		if !known || member.Set != r.Set || r.state.planned[k] {
			continue
		}
		exists, err := r.exists(item{kind: kind, name: k.name})
		if err != nil {
			return err
		}
		if exists {
			names = append(names, k.String())
		}
	}
	if len(names) == 0 {
		return nil
	}

	slices.Sort(names)
	names = human.First(names, unprunedMax)
	outcome.Warn(ctx, "the set "+r.Set+" keeps objects that these files lack: "+strings.Join(names, ", ")+
		"; to delete them, apply all files of the set with --prune")
	return nil
}

// planRemovals returns the steps that delete items, which must be in the order of their writes.
func (r *syncRun) planRemovals(ctx context.Context, items []item) (steps []*planStep, err error) {
	removed := map[itemKey]bool{}
	for _, i := range slices.Backward(items) { // so the roles of a user are known before the user
		s, err := r.planRemoval(ctx, i, removed)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", i.key(), err)
		}
		removed[i.key()] = s.Result == api.ResultDeleted
		steps = append(steps, s)
	}
	return steps, nil
}

func (r *syncRun) planRemoval(ctx context.Context, i item, removed map[itemKey]bool) (*planStep, error) {
	s := newPlanStep(i)
	s.removes = true
	exists, err := r.exists(i)
	if err != nil {
		return nil, err
	}
	if !exists {
		s.Result, s.silent = api.ResultAbsent, r.Prune
		r.endMembership(s)
		return s, nil
	}
	if !i.kind.IsView() {
		if why, err := r.Objects.OwnedByCluster(ctx, i.kind, i.name, true); err != nil || why != "" {
			s.Result, s.Warnings, s.silent = api.ResultSkipped, []string{why}, r.Prune
			r.endMembership(s)
			return s, err
		}
	}
	if why := r.reasonToKeep(i, removed); why != "" {
		return s, r.keep(ctx, s, why)
	}
	s.Result = api.ResultDeleted
	r.remove(s)
	r.endMembership(s)
	return s, nil
}

// endMembership lets a step of pruning end the membership of its object. The record sets the hash aside first, so that
// a crash does not look like a deletion by hand. It remembers all revocations, in case the file returns (I16).
func (r *syncRun) endMembership(s *planStep) {
	if !r.Prune || r.withholdsPruning() {
		return
	}
	m, field := r.state.members[s.key()].clone(), hashField(s.kind.Name)
	s.before, s.after = m, &setMember{Name: s.name}
	if field == "" {
		return
	}
	m.rememberRevoked(field, r.state.hashOf(s.key()))
	if r.state.isDeletedByHand(s.key()) {
		s.after.updateFingerprint(field, unmanaged)
	} else {
		m.Pruning = m.Applied[field]
		m.updateFingerprint(field, "")
	}
	if field == fieldPassword && auth.Disabled(r.state.accounts[s.name]) {
		m.Disabled = m.Applied[fieldDisabled] != fingerprint(boolText(true))
	}
	if m.Disabled {
		s.after.updateFingerprint(fieldDisabled, m.Applied[fieldDisabled])
	}
	m.Renewal, s.after.Revoked, s.after.Disabled = nil, m.Revoked, m.Disabled
}

// remove lets a step delete its object, with the function of the command.
func (r *syncRun) remove(s *planStep) {
	accounts := r.Access.Declared().Commands()
	switch s.kind.Name {
	case resource.UserKind:
		s.Warnings = r.state.describeDependents(s.name)
		s.change = func(ctx context.Context) error {
			deleted, err := r.Access.Operator().DeleteUser(ctx, s.name, r.actor)
			s.Warnings = slices.Concat(s.Warnings, deleted.Revoked, deleted.Warnings)
			return ignoreAbsent(err)
		}
	case resource.TokenKind:
		for _, role := range r.state.undeclaredRoles(s.key()) {
			s.Warnings = append(s.Warnings, "the role "+role+" goes with it")
		}
		s.change = func(ctx context.Context) error { return ignoreAbsent(accounts.DeleteToken(ctx, s.name, r.actor)) }
	case resource.RoleBindingKind:
		grant := api.Grant(r.state.bindings[s.name])
		s.target = grant.Target()
		s.change = func(ctx context.Context) error { return ignoreAbsent(accounts.Revoke(ctx, grant, r.actor)) }
	case resource.NamespaceKind:
		s.change = func(ctx context.Context) error { return accounts.SetTeam(ctx, api.Team{Name: s.name}, r.actor) }
	case resource.TagRuleKind:
		r.replaceRule(s, r.state.rules[s.name].Namespace)
	default:
		if s.kind.Single() {
			s.Warnings = []string{"it gets its defaults"}
		}
		s.change = func(ctx context.Context) error {
			name := api.ObjectName{Kind: s.kind.Name, Name: s.name}
			return ignoreAbsent(r.Objects.Operator().DeleteObject(ctx, name, r.actor))
		}
	}
}

func ignoreAbsent(err error) error {
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	return err
}

// describeDependents describes the roles and the tokens that end with a user.
func (st *storedState) describeDependents(user string) (all []string) {
	for _, b := range st.roles[resource.Subject{Kind: meta.SubjectUser, Name: user}] {
		all = append(all, fmt.Sprintf("the role %s on %s goes with it", b.Role, b.On))
	}
	for name, t := range st.tokens {
		if auth.OwnerOf(t) == user {
			all = append(all, "the token "+name+" goes with it")
		}
	}
	slices.Sort(all)
	return all
}

// reasonToKeep returns why an object must not be deleted, or "". removed has the objects that the request deletes
// before it.
func (r *syncRun) reasonToKeep(i item, removed map[itemKey]bool) string {
	switch {
	case r.withholdsPruning():
		return fmt.Sprintf("the directory %.500s is empty, so its objects may be missing, as in a clone without its "+
			"submodules. Fill or remove it, or add a file .keep to it", r.EmptyDirectories[0])
	case i.kind.Name == resource.UserKind && r.state.administers(i.name, removed):
		return keptAdmin
	case r.isNeededByCaller(i):
		return "your own access depends on it; let another administrator delete it"
	case r.mayRemove(i.kind):
		return ""
	}
	why := "other objects may need it"
	switch i.kind.Name {
	case resource.TagRuleKind, resource.RolloutKind, resource.UpstreamKind:
		why = protectsImages
	case resource.BlockKind:
		why = "without it, the image can be pulled again"
	case resource.RetentionKind, resource.PrunerKind:
		why = "its deletion would change what other rules delete"
	}
	return why + ". " + pruneAdvice(i.kind)
}

func pruneAdvice(k resource.Kind) string {
	return "To delete it, add --prune-kind " + k.Short + ", or add that kind to objects-prune-kinds"
}

// withholdsPruning reports whether the request may lack objects that the files have.
func (r *syncRun) withholdsPruning() bool { return r.Prune && len(r.EmptyDirectories) > 0 }

// mayRemove reports whether the request may delete objects of a kind. The default kinds protect no image.
func (r *syncRun) mayRemove(k resource.Kind) bool {
	switch k.Name {
	case resource.UserKind, resource.TokenKind, resource.RoleBindingKind, resource.NamespaceKind, resource.QuotaKind,
		resource.LimitRangeKind, resource.WebhookKind:
		return true
	}
	return slices.ContainsFunc(r.PruneKinds, func(word string) bool {
		named, _ := resource.FindKind(word) // the request is valid
		return named.Name == k.Name
	})
}

// administers reports whether an account is an administrator, by its flag or by a role that is not removed.
func (st *storedState) administers(name string, removed map[itemKey]bool) bool {
	a := st.accounts[name]
	roles := slices.Clone(st.roles[resource.Subject{Kind: meta.SubjectUser, Name: name}])
	for _, group := range a.Groups {
		roles = append(roles, st.roles[resource.Subject{Kind: meta.SubjectGroup, Name: group}]...)
	}
	return a.Admin || slices.ContainsFunc(roles, func(b meta.Binding) bool {
		return auth.Administers(b) && !removed[itemKey{resource.RoleBindingKind, bindingName(b)}]
	})
}

// isNeededByCaller reports whether the caller needs an object to log in, or to administer the registry.
func (r *syncRun) isNeededByCaller(i item) bool {
	if r.actor == auth.ActorLocal { // the socket needs no login
		return false
	}
	user := r.actor
	token, byToken := auth.TokenOfActor(r.actor)
	if byToken {
		user = auth.OwnerOf(r.state.tokens[token])
	}
	account, hasAccount := r.state.accounts[user]
	switch b := r.state.bindings[i.name]; {
	case i.kind.Name == resource.UserKind:
		return i.name == user
	case i.kind.Name == resource.TokenKind:
		return i.name == token
	case i.kind.Name == resource.LDAPKind:
		return i.name == directoryOf(account)
	case i.kind.Name != resource.RoleBindingKind || !auth.Administers(b):
		return false
	case b.Kind == meta.SubjectToken:
		return byToken && b.Subject == token
	case account.Admin:
		return false
	case b.Kind == meta.SubjectUser:
		return b.Subject == user
	default: // the groups of a user without an account are unknown, and everybody is in a virtual group
		return user != "" && !hasAccount || slices.Contains(account.Groups, b.Subject) || auth.CheckGroup(b.Subject) != nil
	}
}

// withRemovals appends the removals to the other steps. The deletion of a user or a token also ends its roles, which
// the files may still name.
func (r *syncRun) withRemovals(steps, removals []*planStep) ([]*planStep, error) {
	pruned := map[resource.Subject]bool{}
	for _, s := range removals {
		if s.change != nil && hashField(s.kind.Name) != "" {
			pruned[s.key().subject()] = true
		}
	}
	var first, last []*planStep
	var mistakes []error
	for _, s := range steps {
		if s.renames.name != "" { // two tokens must never share a secret, so the old name goes first
			at := slices.IndexFunc(removals, func(old *planStep) bool { return old.key() == s.renames })
			first = append(first, removals[at])
			removals = slices.Delete(removals, at, at+1)
		}
		switch b, _ := s.value.(meta.Binding); {
		case !pruned[subjectOf(b)]:
			first = append(first, s)
		case b.Kind == meta.SubjectToken:
			mistakes = append(mistakes, s.errorAt(fmt.Errorf("the files no longer have the token %s; remove its roles, too",
				b.Subject)))
		default: // the name may belong to an OIDC issuer or a directory now
			r.grant(s, b)
			s.Warnings = []string{"the account " + b.Subject + " is deleted, but the files still grant this role to its name"}
			last = append(last, s)
		}
	}
	return slices.Concat(first, removals, last), refusal(mistakes)
}
