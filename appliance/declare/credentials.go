package declare

import (
	"cmp"
	"context"
	"errors"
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
	revokedByHand  = "the hash in its file was revoked by hand"
	disabledByHand = "it was disabled by hand"
)

func errHidden(field string) error {
	return mistake("spec.%s: %s keeps the value that is stored, and there is none; export with --show-secrets",
		field, resource.Hidden)
}

func (r *syncRun) planUser(s *planStep, spec resource.UserSpec) (err error) {
	was := r.state.accounts[s.name]
	if directory := directoryOf(was); directory != "" {
		return mistake("this account comes from the directory %s; remove the User, and keep its RoleBindings", directory)
	}
	next := meta.Account{Name: s.name, Admin: spec.Admin}
	next.Groups = slices.Compact(slices.Sorted(slices.Values(spec.Groups)))
	if next.Secret, err = readUser(spec); err != nil {
		return err
	}
	next.Secret = r.hashFor(s, next.Secret)
	if s.Result == api.ResultAbsent {
		return nil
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
	r.state.admins[s.name] = isUsableAdmin(next, *cmp.Or(s.after, &setMember{}))
	s.change = func(ctx context.Context) error {
		if err := r.allowAgain(ctx, s.key(), next.Secret); err != nil {
			return err
		}
		notes, err := r.Access.Declared().PutUser(ctx, was, next, r.actor)
		s.Warnings = append(s.Warnings, notes...)
		return err
	}
	return r.Access.Declared().CheckUser(was, next)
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
	case s.refused != nil:
		_, next.Secret = auth.NewSecret()
		s.after.Placeholder = fingerprint(next.Secret) // see needsHashToReturn
		s.Warnings = append(s.Warnings, "it has no password; change spec.passwordHash, or run skerry user passwd")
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
	m := s.after
	if m == nil {
		return *cmp.Or(file, new(auth.Disabled(was)))
	}
	stored := auth.Disabled(was) || m.Disabled
	byHand := stored && m.Applied[fieldDisabled] == ""
	m.Disabled = false // the account takes over this state
	switch {
	case byHand && r.Reset && (file == nil || !*file):
		s.Warnings = append(s.Warnings, "--reset enables this user, who was disabled by hand")
		return false
	case r.Set == "":
		return r.disabledWithoutSet(s, stored, byHand, file)
	case file == nil:
		if m.Applied[fieldDisabled] != "" {
			m.updateFingerprint(fieldDisabled, unmanaged)
		}
	case m.updateFingerprint(fieldDisabled, fingerprint(boolText(*file))), r.Reset, was.Name == "" && !stored:
		m.PendingDisabled = file
		return *file
	}
	s.Overrides = append(s.Overrides, m.disabledOverride(stored)...)
	return stored
}

// disabledWithoutSet is disabledAfter for a plain apply to a present or a former member of a set.
func (r *syncRun) disabledWithoutSet(s *planStep, stored, byHand bool, file *bool) bool {
	switch {
	case file == nil:
		return stored
	case *file || !byHand || r.edit:
		return *file
	}
	s.Overrides = append(s.Overrides, disabledByHand)
	s.refused = cmp.Or(s.refused, errors.New("spec.disabled: it was disabled by hand. Run skerry user edit --enable"))
	return true
}

// disabledOverride describes a user whom a command has disabled or enabled.
func (m setMember) disabledOverride(stored bool) []string {
	switch last := m.Applied[fieldDisabled]; {
	case last == unmanaged, last == fingerprint(boolText(stored)):
		return nil
	case stored:
		return []string{disabledByHand}
	}
	return []string{"it was enabled by hand"}
}

// expiryNotice is how long before its end a token from a file causes a warning.
const expiryNotice = 14 * 24 * time.Hour

func (r *syncRun) planToken(s *planStep, spec resource.TokenSpec) (err error) {
	was := r.state.tokens[s.name]
	if owner := auth.OwnerOf(was); owner != "" {
		return mistake("this is a personal token of %s, which files cannot declare; choose another name", owner)
	}
	next := meta.Token{Name: s.name, Actor: r.actor}
	next.Expires, _ = spec.Expiry() // the document is valid
	if next.Secret, err = readToken(spec); err != nil {
		return err
	}
	switch next.Secret = r.hashFor(s, next.Secret); {
	case s.Result == api.ResultAbsent:
		return nil
	case next.Secret == "":
		return errHidden(fieldSecret)
	}
	if creator, known := r.state.creators[next.Secret]; known {
		next.Actor = creator // the creator still knows the secret, also under a new name or expiry (I16)
	}
	if err := r.claimSecret(s, next.Secret); err != nil {
		return err
	}
	if verb := expiryVerb(next, r.Cluster.Clock.Latest()); verb != "" {
		s.Warnings = append(s.Warnings, fmt.Sprintf("it %s on %s", verb, next.Expires.UTC().Format(time.DateOnly)))
	}
	if differs, err := r.differs(s, tokenSpec(next)); err != nil || !differs {
		return err
	}
	roles := r.rolesToKeep(s)
	s.change = func(ctx context.Context) error {
		if err := r.allowAgain(ctx, s.key(), next.Secret); err != nil {
			return err
		}
		return r.Access.Declared().PutToken(ctx, was, next, roles)
	}
	return r.Access.Declared().CheckToken(s.name, r.actor)
}

// claimSecret returns an error if another token has a secret, and keeps it. A token that this sync prunes is renamed.
func (r *syncRun) claimSecret(s *planStep, hash string) error {
	if other := (item{kind: s.kind, name: r.state.holders[hash]}); other.name != "" && other.name != s.name {
		if !r.isDropped(other.key()) || r.reasonToKeep(other, nil) != "" {
			return mistake("spec.secretHash: the token %s has the same secret; run skerry token generate for each token, "+
				"or rename a token in a sync that prunes its old name", other.name)
		}
		s.renames = other.key()
	}
	r.state.holders[hash] = s.name
	return nil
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
func (r *syncRun) rolesToKeep(s *planStep) []meta.Binding {
	kept := r.state.members[s.key()].Renewal
	if t, exists := r.state.tokens[s.name]; exists {
		kept = &renewal{Hash: t.Secret}
		for _, b := range r.state.roles[s.key().subject()] {
			kept.Roles = append(kept.Roles, role{b.Role, b.On})
		}
	}
	if s.after != nil {
		s.after.Renewal = kept
	}
	return kept.bindings(s.name)
}
