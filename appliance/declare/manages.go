package declare

import (
	"errors"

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
