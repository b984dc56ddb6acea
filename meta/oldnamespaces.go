package meta

import (
	"context"
	"errors"
	"slices"
)

// These name the record with the namespaces that the registry had when release 1.10 last ran. The cache owns it, and
// writes it whenever it is absent. This package deletes it before the last trace of that release is lost.
const (
	OldNamespacesKind = "OldNamespaces"
	OldNamespacesName = "cluster"
)

// level110 is the level of release 1.10.
const level110 = 20

// HasNodeOf110 reports whether a node has last registered with release 1.10 or an older one. It reads only memory.
func (db *DB) HasNodeOf110() bool {
	return slices.ContainsFunc(db.Nodes(), func(n Node) bool { return !n.Gone() && n.Level <= level110 })
}

// startWithoutOldNamespaces writes the record for a new registry, so that its first pushes do not count as old.
func (s *Store) startWithoutOldNamespaces(ctx context.Context) error {
	_, err := s.PutResource(ctx, Resource{Kind: OldNamespacesKind, Name: OldNamespacesName, Doc: []byte("{}")})
	return err
}

// forgetOldNamespaces deletes the record if a node has had a level of 1.10 until now. After a rollback, the record
// lacks the namespaces that were pushed meanwhile.
func (s *Store) forgetOldNamespaces(ctx context.Context, from uint16) error {
	if from > level110 {
		return nil
	}
	err := s.DeleteResource(ctx, OldNamespacesKind, "", OldNamespacesName)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// resetOldNamespaces is [Store.forgetOldNamespaces] for a backup. It must run before the nodes are removed.
func (db *DB) resetOldNamespaces(tx *txn) error {
	if !db.HasNodeOf110() {
		return nil
	}
	return bucket(tx, bucketResources).Delete(keyResource(OldNamespacesKind, "", OldNamespacesName))
}
