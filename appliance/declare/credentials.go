package declare

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// These are the overrides of users and tokens.
const (
	deletedByHand  = "it was deleted by hand, and stays deleted until its hash changes in the file"
	replacedByHand = "its secret was replaced by hand, and stays until spec.secretHash changes in the file"
)

// hashFor returns the hash that a user or a token must have after the step. file is the hash of the document, or "" if
// the stored one stays. If the result is "" and the step has no override, the object is new and has no hash.
func (r *syncRun) hashFor(s *planStep, file string) (string, error) {
	field, stored := hashField(s.kind.Name), r.state.hashOf(s.key())
	m, sum := s.after, fingerprint(file)
	r.state.gone[s.key().subject()] = false
	switch {
	case m == nil && file == "":
		return stored, nil
	case m == nil:
		return file, r.checkNotRevoked(s, file)
	case file == "" && (m.Applied[field] == "" || r.Reset && stored == ""):
		m.updateFingerprint(field, unmanaged)
		return stored, nil
	case file != "" && r.Reset:
		m.updateFingerprint(field, sum)
		m.Revoked = slices.DeleteFunc(m.Revoked, func(other string) bool { return other == sum })
		return file, nil
	case file != "" && sum != m.Applied[field]:
		if file != stored { // otherwise an interrupted sync has stored it
			m.rememberRevoked(field, stored)
		}
		m.updateFingerprint(field, sum)
		return file, r.checkNotRevoked(s, file)
	case stored == "":
		r.state.gone[s.key().subject()] = true
		s.Result, s.Overrides = api.ResultAbsent, []string{deletedByHand}
	case file != "" && file != stored && field == fieldSecret: // users may change their passwords
		s.Overrides = []string{replacedByHand}
	}
	return stored, nil
}

// checkNotRevoked returns an error if a hash was in a file before, and was revoked by hand (I16).
func (r *syncRun) checkNotRevoked(s *planStep, hash string) error {
	const reset = "; to allow it again, use --set with --reset"
	sum := fingerprint(hash)
	switch token, revoked := r.state.revoked[sum]; {
	case hash == r.state.hashOf(s.key()):
		return nil
	case revoked:
		return mistake("spec.secretHash: this secret of the token %s was revoked by hand. Run skerry token generate"+
			reset, token)
	case slices.Contains(r.state.members[s.key()].Revoked, sum):
		return mistake("spec.passwordHash: this password was revoked or changed by hand. Set a new one" + reset)
	}
	return nil
}

func errHidden(field string) error {
	return mistake("spec.%s: %s keeps the value that is stored, and there is none; export with --show-secrets",
		field, resource.Hidden)
}

func (r *syncRun) planUser(ctx context.Context, s *planStep, spec resource.UserSpec) (err error) {
	was := r.state.accounts[s.name]
	if directory := directoryOf(was); directory != "" {
		return mistake("this account comes from the directory %s; remove the User, and keep its RoleBindings", directory)
	}
	next := meta.Account{Name: s.name, Admin: spec.Admin}
	next.Groups = slices.Compact(slices.Sorted(slices.Values(spec.Groups)))
	if next.Secret, err = readUser(spec); err != nil {
		return err
	}
	if next.Secret, err = r.hashFor(s, next.Secret); err != nil || s.Result == api.ResultAbsent {
		return err
	}
	if r.disabledAfter(s, was, spec.Disabled) {
		next.Groups = append(next.Groups, auth.GroupDisabled)
	}
	if was.Name == "" {
		if err := r.completeNewUser(s, spec, &next); err != nil {
			return err
		}
	}
	if differs, err := r.differs(s, userSpec(next)); err != nil || !differs {
		return err
	}
	r.state.admins[s.name] = next.Admin && !auth.Disabled(next)
	s.change = func(ctx context.Context) error {
		notes, err := r.Access.Declared().PutUser(ctx, was, next, r.actor)
		s.Warnings = append(s.Warnings, notes...)
		return err
	}
	return r.Access.Declared().CheckUser(ctx, was, next)
}

// completeNewUser checks an account that does not exist yet. Without a hash, it gets an unknown password.
func (r *syncRun) completeNewUser(s *planStep, spec resource.UserSpec, next *meta.Account) error {
	if other := r.state.folded[auth.FoldName(s.name)]; other != "" && other != s.name {
		return mistake("the files also have the user %s, and names must differ in more than letter case", other)
	}
	r.state.folded[auth.FoldName(s.name)] = s.name
	switch {
	case next.Secret != "":
		return nil
	case spec.PasswordHash == resource.Hidden:
		return errHidden(fieldPassword)
	case next.Admin: // it would count as the administrator that remains
		return mistake("spec.passwordHash is required for a new administrator; make one with htpasswd -nB -C 10 NAME")
	}
	_, next.Secret = auth.NewSecret()
	s.Warnings = append(s.Warnings, "it has no password yet; set spec.passwordHash, or run skerry user passwd")
	return nil
}

// disabledAfter reports whether a user is disabled after the step. file is nil if the document omits the field.
func (r *syncRun) disabledAfter(s *planStep, was meta.Account, file *bool) bool {
	stored, m := auth.Disabled(was), s.after
	switch {
	case m == nil && file == nil:
		return stored
	case m == nil:
		return *file
	case file == nil && stored && m.Applied[fieldDisabled] == "" && r.Reset:
		return false
	case file == nil && m.Applied[fieldDisabled] != "":
		m.updateFingerprint(fieldDisabled, unmanaged)
	case file != nil && (m.updateFingerprint(fieldDisabled, fingerprint(flag(*file))) || r.Reset || was.Name == ""):
		return *file
	}
	s.Overrides = append(s.Overrides, m.disabledOverride(stored)...)
	return stored
}

// disabledOverride describes a user whom a command has disabled or enabled.
func (m setMember) disabledOverride(stored bool) []string {
	switch last := m.Applied[fieldDisabled]; {
	case last == unmanaged, last == fingerprint(flag(stored)):
		return nil
	case stored:
		return []string{"it was disabled by hand"}
	}
	return []string{"it was enabled by hand"}
}

// expiryNotice is how long before its end a token from a file causes a warning.
const expiryNotice = 14 * 24 * time.Hour

func (r *syncRun) planToken(s *planStep, spec resource.TokenSpec) (err error) {
	was, exists := r.state.tokens[s.name]
	if owner := auth.OwnerOf(was); owner != "" {
		return mistake("this is a personal token of %s, which files cannot declare; choose another name", owner)
	}
	next := meta.Token{Name: s.name, Actor: r.actor}
	next.Expires, _ = spec.Expiry() // the document is valid
	if next.Secret, err = readToken(spec); err != nil {
		return err
	}
	switch next.Secret, err = r.hashFor(s, next.Secret); {
	case err != nil || s.Result == api.ResultAbsent:
		return err
	case next.Secret == "":
		return errHidden(fieldSecret)
	}
	if other := r.state.holders[next.Secret]; other != "" && other != s.name {
		return mistake("spec.secretHash: the token %s has the same secret; run skerry token generate for each token", other)
	}
	r.state.holders[next.Secret] = s.name
	if verb := expiryVerb(next, r.Cluster.Clock.Latest()); verb != "" {
		s.Warnings = append(s.Warnings, fmt.Sprintf("it %s on %s", verb, next.Expires.UTC().Format(time.DateOnly)))
	}
	if differs, err := r.differs(s, tokenSpec(next)); err != nil || !differs {
		return err
	}
	roles := r.rolesToKeep(s)
	s.change = func(ctx context.Context) error { return r.Access.Declared().PutToken(ctx, next, roles, exists) }
	return r.Access.Declared().CheckToken(s.name, r.actor)
}

// expiryVerb returns "expires" or "expired" if the end of a token is near or past, and otherwise "".
func expiryVerb(t meta.Token, now time.Time) string {
	switch {
	case t.Expires.IsZero() || t.Expires.Sub(now) > expiryNotice:
		return ""
	case now.Before(t.Expires):
		return "expires"
	}
	return "expired"
}

// rolesToKeep returns the roles of a token that is created again. The record keeps them while the token does not exist,
// so that a crash neither loses them, nor looks like a deletion by hand.
func (r *syncRun) rolesToKeep(s *planStep) (roles []meta.Binding) {
	kept := r.state.members[s.key()].Renewal
	if t, exists := r.state.tokens[s.name]; exists {
		kept = &renewal{Hash: t.Secret}
		for _, b := range r.state.roles[s.key().subject()] {
			kept.Roles = append(kept.Roles, role{b.Role, b.On})
		}
	}
	if kept == nil {
		return nil
	}
	if s.after != nil {
		s.after.Renewal = kept
	}
	for _, g := range kept.Roles {
		roles = append(roles, meta.Binding{Role: g.Role, Kind: meta.SubjectToken, Subject: s.name, On: g.On})
	}
	return roles
}
