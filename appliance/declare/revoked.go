package declare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
)

// revokedMax limits the revoked hashes that a record keeps.
const revokedMax = 64

// errRevoked is returned by a sync that has stored everything but revoked credentials.
var errRevoked = errors.New("revoked credentials were not restored; this affects no other object")

// revokedNow returns the fingerprints of the last hashes from files, if a command has revoked them. stored is the hash
// in force, or "".
func (m setMember) revokedNow(field, stored string) []string {
	return slices.DeleteFunc([]string{m.Applied[field], m.Unsynced}, func(last string) bool {
		return last == "" || last == unmanaged || last == fingerprint(stored) || auth.Rehashed(stored)
	})
}

// declaresSecret reports whether the member is a token whose file leaves no choice of the secret. With an unusable hash
// in the file, a renewal is the intended way to get a secret, and overrides nothing.
func (m setMember) declaresSecret(name string) bool {
	return m.Applied[fieldSecret] != "" && m.Applied[fieldSecret] != fingerprint(auth.UnusableHash(name))
}

// rememberRevoked adds the result of revokedNow to Revoked. A plan must call it before it replaces the stored hash.
func (m *setMember) rememberRevoked(field, stored string) {
	for _, last := range m.revokedNow(field, stored) {
		if !slices.Contains(m.Revoked, last) {
			m.Revoked = append(m.Revoked[max(0, len(m.Revoked)+1-revokedMax):], last)
		}
	}
	m.Unsynced = ""
}

func (m *setMember) forgetRevoked(sum string) {
	m.Revoked = slices.DeleteFunc(m.Revoked, func(other string) bool { return other == sum })
}

// revokedOf returns the fingerprints of all revoked hashes of a user or a token.
func (st *storedState) revokedOf(k itemKey) []string {
	m := st.members[k]
	return append(m.revokedNow(hashField(k.kind), st.hashOf(k)), m.Revoked...)
}

// indexRevoked notes the revoked secrets of a token, which hold under any name. It ignores other kinds.
func (st *storedState) indexRevoked(k itemKey) {
	if k.kind != resource.TokenKind {
		return
	}
	for _, sum := range st.revokedOf(k) {
		st.revoked[sum] = k.name
	}
}

// isDeletedByHand reports whether a command has deleted a user or a token that came from a file.
func (st *storedState) isDeletedByHand(k itemKey) bool {
	return st.members[k].Applied[hashField(k.kind)] != "" && st.hashOf(k) == ""
}

// checkNotRevoked returns an error if a hash was in a file before, and was revoked by hand (I16).
func (st *storedState) checkNotRevoked(k itemKey, hash string) error {
	switch token, revoked := st.revoked[fingerprint(hash)]; {
	case hash == "", hash == st.hashOf(k):
	case revoked:
		return fmt.Errorf("spec.secretHash: this secret of the token %s was revoked by hand. Run skerry token generate",
			token)
	case slices.Contains(st.revokedOf(k), fingerprint(hash)):
		return errors.New("spec.passwordHash: this password was revoked or changed by hand. Put a new hash into the file")
	}
	return nil
}

// hashFor returns the hash that a user or a token must have after the step. file is the hash of the document, or "" if
// the stored one stays. If the result is "" and the step is not absent, the object is new and has no hash.
func (r *syncRun) hashFor(s *planStep, file string) string {
	field, stored, sum := hashField(s.kind.Name), r.state.hashOf(s.key()), fingerprint(file)
	deleted, revoked := r.state.isDeletedByHand(s.key()), r.state.checkNotRevoked(s.key(), file)
	m := cmp.Or(s.after, &setMember{})
	m.updateFingerprint(field, cmp.Or(m.Applied[field], unmanaged))
	r.state.gone[s.key().subject()] = false
	switch {
	case r.Reset && (file != "" || deleted):
		if revoked != nil || file == "" {
			s.Warnings = append(s.Warnings, "--reset restores this credential, which was revoked by hand")
		}
		m.rememberRevoked(field, stored)
		m.forgetRevoked(sum)
		m.updateFingerprint(field, cmp.Or(sum, unmanaged))
		return file
	case file == "":
	case r.Set != "" && sum == m.Applied[field]:
		if file != stored && m.declaresSecret(s.name) { // users may change their passwords
			s.Overrides = []string{replacedByHand}
		}
	case revoked != nil && r.Set != "" && m.hasReplacedPlaceholder(stored):
		m.updateFingerprint(field, sum)
	case revoked != nil:
		s.refused, s.Overrides = revoked, []string{revokedByHand}
		deleted = deleted || stored == "" && field == fieldSecret // only a user can exist without a hash
	case r.Set == "": // for the next sync, this is a change by hand
		m.rememberRevoked(field, stored)
		m.Unsynced = sum
		return file
	default:
		m.rememberRevoked(field, stored)
		m.updateFingerprint(field, sum)
		return file
	}
	if deleted {
		r.state.gone[s.key().subject()] = true
		s.Result, s.Overrides = api.ResultAbsent, []string{deletedByHand}
	}
	return stored
}

// hasReplacedPlaceholder reports whether a user who has returned without a password has got one by hand. That password
// then overrides the file, as it did before the user was pruned.
func (m setMember) hasReplacedPlaceholder(stored string) bool {
	return m.Placeholder != "" && m.Applied[fieldPassword] == unmanaged && stored != "" &&
		fingerprint(stored) != m.Placeholder
}

// allowAgain removes a secret that --reset restores from the records of the token's earlier names.
func (r *syncRun) allowAgain(ctx context.Context, hash string) error {
	sum := fingerprint(hash)
	if !r.Reset || r.state.revoked[sum] == "" {
		return nil
	}
	for k, last := range r.state.members {
		if slices.Contains(last.Revoked, sum) {
			m := last.clone()
			m.forgetRevoked(sum)
			if err := r.storeMember(ctx, k, m); err != nil {
				return err
			}
		}
	}
	return nil
}
