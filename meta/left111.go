package meta

import (
	"context"
	"errors"
)

// These name the record that each upgrade of a node from release 1.11 or older writes again.
const (
	left111Kind = "UpgradeFrom111"
	left111Name = "cluster"
)

// level111 is the level of release 1.11.
const level111 = 21

// LastUpgradeFrom111 returns a number that changes whenever a node has left release 1.11 or an older one, even after a
// rollback. It is 0 if no node has. These releases store images in caches without a proof that they are public.
func (db *DB) LastUpgradeFrom111() (uint64, error) {
	r, err := db.Resource(left111Kind, "", left111Name)
	if errors.Is(err, ErrNotFound) {
		return 0, nil
	}
	return r.Version, err
}

// noteUpgradeFrom111 changes the result of [DB.LastUpgradeFrom111] if a node has had such a level until now.
func (s *Store) noteUpgradeFrom111(ctx context.Context, from uint16) error {
	if from > level111 {
		return nil
	}
	_, err := s.PutResource(ctx, Resource{Kind: left111Kind, Name: left111Name, Doc: []byte("{}")})
	return err
}
