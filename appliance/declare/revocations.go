package declare

import (
	"cmp"
	"context"
	"slices"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// The record of a set member knows only the hashes that a sync has seen. But an export can put any hash into a file.
// So each command that revokes a hash also notes it here, whether the user or the token is in a set or not (ADR 190).
//
// The note comes first, so that a crash cannot lose a revocation. If the command then fails, the hash is still in
// force, and a hash in force never counts as revoked.

// revocationsKind is the kind of these records. They have the same keys as those of memberKind.
const revocationsKind record.Kind[revocations] = "RevokedHashes"

// deletedMax limits the records of deleted users, and those of deleted tokens (I17).
const deletedMax = 1000

// revocations has the hashes of one user or token that commands have revoked.
type revocations struct {
	Name         string   `json:"name"`
	Fingerprints []string `json:"fingerprints"` // the oldest first
}

// Revoking must be called before a command deletes a user or a token, or replaces its secret.
func (s *Syncer) Revoking(ctx context.Context, subject meta.Grantee) {
	if ctx.Value(bySync{}) != nil {
		return
	}
	k := itemKey{string(subject.Kind), subject.Name}
	if err := s.noteRevocation(ctx, k); err != nil { // the command is more urgent
		outcome.Warn(ctx, "an old file may restore the secret of "+k.String()+"; remove it from the files: "+err.Error())
	}
}

func (s *Syncer) noteRevocation(ctx context.Context, k itemKey) error {
	st := newStoredState()
	if err := st.refresh(s.Meta.DB, k); err != nil {
		return err
	}
	hash, earlier := st.hashOf(k), st.revocations[k]
	if st.specOf(k) == nil || hash == auth.UnusableHash(k.name) { // no file can have a working secret
		return nil
	}
	if err := s.storeRevocations(ctx, k, appendRevoked(earlier, fingerprint(hash))); err != nil {
		return err
	}
	if err := s.forgetOldestDeleted(ctx, k.kind); err != nil { // the next revocation tries again
		s.Log.WarnContext(ctx, "cannot delete old revocations", "err", err)
	}
	return nil
}

func (s *Syncer) storeRevocations(ctx context.Context, k itemKey, sums []string) error {
	if len(sums) == 0 {
		return revocationsKind.Delete(ctx, s.Meta, k.kind, fingerprint(k.name))
	}
	return revocationsKind.Put(ctx, s.Meta, k.kind, fingerprint(k.name), revocations{k.name, sums})
}

// forgetOldestDeleted enforces deletedMax for users or for tokens. It keeps the records of those that exist, so that
// short-lived tokens cannot displace a renewal.
func (s *Syncer) forgetOldestDeleted(ctx context.Context, kind string) error {
	records, err := s.Meta.ResourcesIn(string(revocationsKind), kind)
	if err != nil || len(records) <= deletedMax {
		return err
	}
	st, err := s.readState()
	if err != nil {
		return err
	}
	slices.SortFunc(records, func(a, b meta.Resource) int { return cmp.Compare(b.Version, a.Version) }) // newest first
	deleted := 0
	for _, r := range records {
		noted, err := revocationsKind.Decode(r)
		if err != nil {
			return err
		}
		if st.hashOf(itemKey{kind, noted.Name}) != "" {
			continue
		}
		if deleted++; deleted <= deletedMax {
			continue
		}
		if err := revocationsKind.Delete(ctx, s.Meta, kind, r.Name); err != nil {
			return err
		}
	}
	return nil
}

// readRevocations adds all records to the state.
func (st *storedState) readRevocations(db *meta.DB) error {
	records, err := revocationsKind.List(db)
	if err != nil {
		return err
	}
	for _, r := range records {
		noted, err := revocationsKind.Decode(r)
		if err != nil {
			return err
		}
		k := itemKey{r.Namespace, noted.Name}
		st.revocations[k] = noted.Fingerprints
		st.indexRevoked(k)
	}
	return nil
}
