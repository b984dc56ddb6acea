package declare

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"github.com/opencontainers/go-digest"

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

// A setMember is the record of an object of a set.
type setMember struct {
	Name string `json:"name"`
	Set  string `json:"set,omitempty"` // "" after pruning; then the record stays only for revocations
	// Applied has the fingerprint of each emergency field, as the file had it at the last sync. An unset one is absent.
	Applied map[string]string `json:"applied,omitempty"`
	// Revoked has the fingerprints of earlier hashes from the file that were revoked by hand (I16).
	Revoked []string `json:"revoked,omitempty"`
	// Pending is the next value in Applied for the hash, while a sync changes the user or the token.
	Pending string `json:"pending,omitempty"`
	// Renewal is set while a sync deletes a token and creates it again.
	Renewal *renewal `json:"renewal,omitempty"`
	// PendingDisabled is the value that a sync is writing to the field disabled.
	PendingDisabled *bool `json:"pendingDisabled,omitempty"`
	// Pruning is the last value in Applied for the hash, while a sync prunes the user or the token.
	Pruning string `json:"pruning,omitempty"`

	// Unsynced is the fingerprint of a hash that an apply without a set has stored.
	Unsynced string `json:"unsynced,omitempty"`
	// Placeholder is the fingerprint of the unknown password that a user has got instead of a revoked one.
	Placeholder string `json:"placeholder,omitempty"`
	// Disabled is set for a pruned user who had been disabled by hand (I16).
	Disabled bool `json:"disabled,omitempty"`
	// Dropped is set if no file has the object, but pruning has kept it.
	Dropped bool `json:"dropped,omitempty"`

	unsaved bool // [storedState.settle] has changed the record in memory
}

// A renewal has what a token had before a sync deleted it.
type renewal struct {
	Hash  string `json:"hash"`
	Roles []role `json:"roles,omitempty"`
}

// bindings returns the roles for a token. r may be nil.
func (r *renewal) bindings(token string) (all []meta.Binding) {
	if r == nil {
		return nil
	}
	for _, g := range r.Roles {
		all = append(all, meta.Binding{Role: g.Role, Kind: meta.SubjectToken, Subject: token, On: g.On})
	}
	return all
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

// boolText returns a bool as the value of a field, in which false is unset.
func boolText(set bool) string {
	if set {
		return "true"
	}
	return ""
}

// clone returns a copy that shares no memory that a plan changes.
func (m setMember) clone() *setMember {
	m.Applied, m.Revoked = maps.Clone(m.Applied), slices.Clone(m.Revoked)
	m.unsaved = false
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
	case next.Set == "" && next.Revoked == nil && next.Applied == nil && !next.Disabled:
		err = memberKind.Delete(ctx, r.Meta, k.kind, fingerprint(k.name))
	default:
		err = memberKind.Put(ctx, r.Meta, k.kind, fingerprint(k.name), next)
	}
	if err == nil {
		r.state.members[k] = next
	}
	return err
}
