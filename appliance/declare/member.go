package declare

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// memberKind is the kind of the records about the members of sets. The namespace is the kind of the member, and the
// name is the fingerprint of its name, which may be too long itself.
const memberKind record.Kind[setMember] = "SetMember"

// These fields are changed by hand in an emergency.
const (
	fieldRevision = "revision"
	fieldPaused   = "paused"
	fieldDisabled = "disabled"
	fieldPassword = "passwordHash"
	fieldSecret   = "secretHash"
)

// unmanaged stands for the fingerprint of a field that the file omits, so that the stored value stays.
const unmanaged = "unmanaged"

// revokedMax limits the revoked hashes that a record keeps.
const revokedMax = 64

// A setMember is the record of an object of a set.
type setMember struct {
	Name string `json:"name"`
	Set  string `json:"set,omitempty"` // "" after pruning; then the record stays only for Revoked
	// Applied has the fingerprint of each emergency field, as the file had it at the last sync. An unset one is absent.
	Applied map[string]string `json:"applied,omitempty"`
	// Revoked has the fingerprints of earlier hashes from the file that were revoked by hand (I16).
	Revoked []string `json:"revoked,omitempty"`
	// Pending is the next value in Applied for the hash, while a sync changes the user or the token.
	Pending string `json:"pending,omitempty"`
	// Renewal is set while a sync deletes a token and creates it again.
	Renewal *renewal `json:"renewal,omitempty"`
}

// A renewal has what a token had before a sync deleted it.
type renewal struct {
	Hash  string `json:"hash"`
	Roles []role `json:"roles,omitempty"`
}

type role struct {
	Role string `json:"role"`
	On   string `json:"on"`
}

// hasEmergencyFields reports whether a kind has emergency fields.
func hasEmergencyFields(kind string) bool { return slices.Contains(emergencyKinds(), kind) }

func emergencyKinds() []string {
	return []string{resource.UserKind, resource.TokenKind, resource.RolloutKind}
}

// hashField returns the field with the hash of a user or a token, and "" for other kinds.
func hashField(kind string) string {
	return map[string]string{resource.UserKind: fieldPassword, resource.TokenKind: fieldSecret}[kind]
}

// fingerprint returns "" for an unset value. It uses no key of the registry, because after a rotation each file would
// seem to have changed.
func fingerprint(value string) string {
	if value == "" {
		return ""
	}
	return digest.FromString(value).Encoded()
}

// flag returns a bool as the value of a field, in which false is unset.
func flag(set bool) string {
	if set {
		return "true"
	}
	return ""
}

// clone returns a copy that shares no memory that a plan changes.
func (m setMember) clone() *setMember {
	m.Applied, m.Revoked = maps.Clone(m.Applied), slices.Clone(m.Revoked)
	return &m
}

// updateFingerprint stores the fingerprint of a field, and reports whether it differs from the last one.
func (m *setMember) updateFingerprint(field, sum string) (changed bool) {
	changed = m.Applied[field] != sum
	if m.Applied == nil {
		m.Applied = map[string]string{}
	}
	m.Applied[field] = sum
	if sum == "" {
		delete(m.Applied, field)
	}
	return changed
}

// revokedNow returns the fingerprint of the last hash from the file if a command has revoked that hash, and otherwise
// "". stored is the hash in force, or "".
func (m setMember) revokedNow(field, stored string) string {
	last := m.Applied[field]
	if last == unmanaged || last == fingerprint(stored) || auth.Rehashed(stored) {
		return ""
	}
	return last
}

// rememberRevoked adds the result of revokedNow to Revoked.
func (m *setMember) rememberRevoked(field, stored string) {
	if last := m.revokedNow(field, stored); last != "" && !slices.Contains(m.Revoked, last) {
		m.Revoked = append(m.Revoked[max(0, len(m.Revoked)+1-revokedMax):], last)
	}
}

// Deleting must be called before a command deletes a user or a token. If an interrupted sync has left the record
// incomplete, Deleting completes it. Otherwise the next sync would create the credential again (I16).
func (s *Syncer) Deleting(ctx context.Context, subject meta.Grantee) {
	k := itemKey{string(subject.Kind), subject.Name}
	m, err := memberKind.Get(s.Meta.DB, k.kind, fingerprint(k.name))
	if errors.Is(err, meta.ErrNotFound) || err == nil && m.Pending == "" {
		return
	}
	st := newStoredState()
	if err = errors.Join(err, st.refresh(s.Meta.DB, k)); err == nil {
		if m.Pending == unmanaged || m.Pending == fingerprint(st.hashOf(k)) {
			m.updateFingerprint(hashField(k.kind), m.Pending)
		}
		m.Pending, m.Renewal = "", nil
		err = memberKind.Put(ctx, s.Meta, k.kind, fingerprint(k.name), m)
	}
	if err != nil { // the deletion is more urgent
		outcome.Warn(ctx, "an unfinished sync may create "+k.String()+" again; remove it from the files: "+err.Error())
	}
}

// readMembers returns the records of the members of some kinds.
func readMembers(db *meta.DB, kinds ...string) (map[itemKey]setMember, error) {
	all := map[itemKey]setMember{}
	for _, kind := range kinds {
		stored, err := db.ResourcesIn(string(memberKind), kind)
		if err != nil {
			return nil, err
		}
		for _, r := range stored {
			m, err := memberKind.Decode(r)
			if err != nil {
				return nil, err
			}
			all[itemKey{kind, m.Name}] = m
		}
	}
	return all, nil
}

// storeMember stores a record if it has changed. It deletes a record that has no use, and ignores nil.
func (r *syncRun) storeMember(ctx context.Context, k itemKey, m *setMember) (err error) {
	if m == nil {
		return nil
	}
	next := *m
	if len(next.Applied) == 0 {
		next.Applied = nil
	}
	if len(next.Revoked) == 0 {
		next.Revoked = nil
	}
	switch {
	case reflect.DeepEqual(next, r.state.members[k]):
		return nil
	case next.Set == "" && next.Revoked == nil:
		err = memberKind.Delete(ctx, r.Meta, k.kind, fingerprint(k.name))
	default:
		err = memberKind.Put(ctx, r.Meta, k.kind, fingerprint(k.name), next)
	}
	if err == nil {
		r.state.members[k] = next
	}
	return err
}
