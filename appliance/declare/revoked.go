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

// Files declare the hashes of passwords and token secrets. In an emergency, an administrator revokes one by hand: a
// command changes the password, renews the token, or deletes the user or the token. The file still has the old hash.
// No later sync may restore that hash without --reset, even if the file is reverted, or removed and added again (I16).
//
// A revocation is detected by a comparison. The record of a set member has the fingerprint of the last hash from a
// file. If the stored hash differs, a command has revoked the file's hash; see revokedNow. The next hash from a file
// overwrites that fingerprint, so rememberRevoked first copies it to the list Revoked. For hashes that no sync has
// seen, see revocationsKind.

// revokedMax limits the revoked hashes that a record keeps.
const revokedMax = 64

// errRevoked is returned by a sync that has stored everything but revoked credentials.
var errRevoked = errors.New("revoked credentials were not restored; this affects no other object")

// revokedNow returns the fingerprints of the last hashes from files, if a command has revoked them. stored is the hash
// in force, or "".
func (m setMember) revokedNow(field, stored string) []string {
	if auth.Rehashed(stored) { // the registry has changed the hash, but the password is the same
		return nil
	}
	var revoked []string
	for _, last := range []string{m.Applied[field], m.Unsynced} {
		fromFile := last != "" && last != unmanaged
		if fromFile && last != fingerprint(stored) {
			revoked = append(revoked, last)
		}
	}
	return revoked
}

// declaresSecret reports whether the member is a token whose file leaves no choice of the secret. With an unusable hash
// in the file, a renewal is the intended way to get a secret, and overrides nothing.
func (m setMember) declaresSecret(name string) bool {
	return m.Applied[fieldSecret] != "" && m.Applied[fieldSecret] != fingerprint(auth.UnusableHash(name))
}

// rememberRevoked adds the result of revokedNow to Revoked. A plan must call it before it replaces the stored hash.
func (m *setMember) rememberRevoked(field, stored string) {
	for _, last := range m.revokedNow(field, stored) {
		m.Revoked = appendRevoked(m.Revoked, last)
	}
	m.Unsynced = ""
}

// appendRevoked adds a fingerprint to a list that lacks it, and drops the oldest ones beyond revokedMax.
func appendRevoked(sums []string, sum string) []string {
	if !slices.Contains(sums, sum) {
		sums = append(sums, sum)
	}
	return sums[max(0, len(sums)-revokedMax):]
}

func (m *setMember) forgetRevoked(sum string) { m.Revoked = without(m.Revoked, sum) }

// without returns a copy of sums that lacks sum.
func without(sums []string, sum string) []string {
	return slices.DeleteFunc(slices.Clone(sums), func(other string) bool { return other == sum })
}

// revokedOf returns the fingerprints of all revoked hashes of a user or a token.
func (st *storedState) revokedOf(k itemKey) []string {
	m, stored := st.members[k], st.hashOf(k)
	noted := without(st.revocations[k], fingerprint(stored))
	return slices.Concat(m.revokedNow(hashField(k.kind), stored), m.Revoked, noted)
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

// checkNotRevoked returns an error if a hash was revoked by hand (I16).
func (st *storedState) checkNotRevoked(k itemKey, hash string) error {
	if hash == "" || hash == st.hashOf(k) { // the stored hash stays
		return nil
	}
	sum := fingerprint(hash)
	if token, revoked := st.revoked[sum]; revoked {
		return fmt.Errorf("spec.secretHash: this secret of the token %s was revoked by hand. Run skerry token generate",
			token)
	}
	if slices.Contains(st.revokedOf(k), sum) {
		return errors.New("spec.passwordHash: this password was revoked or changed by hand. Put a new hash into the file")
	}
	return nil
}

// hashFor returns the hash that a user or a token must have after the step, and updates the step's record. file is the
// hash of the document, or "" if the document has none. The first row that matches decides:
//
//	   request  hash in the file                        result  also
//	1  --reset  any; none only if deleted by hand       file    the revocation ends, with a warning
//	2  any      none                                    stored
//	   apply    unusable, and the token exists          stored
//	3  sync     the same as at the last sync            stored  a replaced token secret is an override
//	4  sync     revoked, but the user has a new one     stored  the next sync matches row 3
//	5  any      revoked                                 stored  the step is refused
//	6  apply    new                                     file    the next sync sees a change by hand
//	7  sync     new                                     file
//
// A sync is a request with a set, and an apply is one without. In rows 2 to 5, an object that was deleted by hand stays
// absent. If the result is "" and the step is not absent, the object is new and has no hash.
func (r *syncRun) hashFor(s *planStep, file string) string {
	field := hashField(s.kind.Name)
	stored := r.state.hashOf(s.key())
	sum := fingerprint(file)
	refusal := r.state.checkNotRevoked(s.key(), file)

	revoked := refusal != nil
	absent := r.state.isDeletedByHand(s.key())
	canReset := file != "" || absent
	isSync := r.Set != ""
	keepsSecret := !isSync && stored != "" && file == auth.UnusableHash(s.name)

	m := cmp.Or(s.after, &setMember{}) // an object outside all sets has no record
	m.updateFingerprint(field, cmp.Or(m.Applied[field], unmanaged))
	r.state.gone[s.key().subject()] = false

	switch {
	case r.Reset && canReset: // row 1
		if revoked || file == "" {
			s.Warnings = append(s.Warnings, "--reset restores this credential, which was revoked by hand")
		}
		m.rememberRevoked(field, stored)
		m.forgetRevoked(sum)
		if isSync {
			m.updateFingerprint(field, cmp.Or(sum, unmanaged))
		} else { // as in row 6
			m.Unsynced = sum
		}
		return file
	case file == "", keepsSecret: // row 2
	case isSync && sum == m.Applied[field]: // row 3
		if file != stored && m.declaresSecret(s.name) { // users may change their passwords
			s.Overrides = []string{replacedByHand}
		}
	case isSync && revoked && m.hasReplacedPlaceholder(stored): // row 4
		m.updateFingerprint(field, sum)
	case revoked: // row 5
		s.refused = refusal
		s.Overrides = []string{revokedByHand}
		absent = absent || r.state.needsHashToReturn(s.key())
	case !isSync: // row 6
		m.rememberRevoked(field, stored)
		m.Unsynced = sum
		return file
	default: // row 7
		m.rememberRevoked(field, stored)
		m.updateFingerprint(field, sum)
		return file
	}
	if absent {
		r.state.gone[s.key().subject()] = true
		s.Result = api.ResultAbsent
		s.Overrides = []string{deletedByHand}
	}
	return stored
}

// needsHashToReturn reports whether a user or a token does not exist, and must not be created without its hash. Only
// a user who was in a set can return without a password, because pruning is no revocation.
func (st *storedState) needsHashToReturn(k itemKey) bool {
	wasSyncedUser := k.kind == resource.UserKind && st.members[k].Name != ""
	return st.hashOf(k) == "" && !wasSyncedUser
}

// hasReplacedPlaceholder reports whether a user who has returned without a password has got one by hand. That password
// then overrides the file, as it did before the user was pruned.
func (m setMember) hasReplacedPlaceholder(stored string) bool {
	gotPlaceholder := m.Placeholder != "" && m.Applied[fieldPassword] == unmanaged
	hasOtherPassword := stored != "" && fingerprint(stored) != m.Placeholder
	return gotPlaceholder && hasOtherPassword
}

// allowAgain removes a hash that --reset restores from the records of a user, or from those of all tokens, because a
// token may have had other names.
func (r *syncRun) allowAgain(ctx context.Context, restored itemKey, hash string) error {
	if !r.Reset {
		return nil
	}
	sum := fingerprint(hash)
	for k, sums := range r.state.revocations {
		concerned := k == restored || k.kind == resource.TokenKind
		if !concerned || !slices.Contains(sums, sum) {
			continue
		}
		r.state.revocations[k] = without(sums, sum)
		if err := r.storeRevocations(ctx, k, r.state.revocations[k]); err != nil {
			return err
		}
	}
	for k, last := range r.state.members {
		if k.kind == resource.TokenKind && slices.Contains(last.Revoked, sum) {
			m := last.clone()
			m.forgetRevoked(sum)
			if err := r.storeMember(ctx, k, m); err != nil {
				return err
			}
		}
	}
	return nil
}
