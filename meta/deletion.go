package meta

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/bbolt"
)

// ErrSuspended is returned if nothing may be deleted, because the metadata cannot be trusted (I14).
var ErrSuspended = errors.New("deletion is suspended")

// ApproveDeletion must be called before the registry deletes anything by its own decision. The caller first chooses all
// candidates. If there are new ones, it calls ApproveDeletion, which scans the database. It then deletes the candidates
// that a second decision confirms. Each error wraps [ErrSuspended].
func (db *DB) ApproveDeletion(ctx context.Context) error {
	err := db.suspension()
	if err == nil {
		err = db.Verify(ctx)
	}
	if err == nil {
		err = db.checkAdopted(ctx)
	}
	if err == nil {
		err = db.suspension() // the scan may have taken minutes
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrSuspended, err)
	}
	return nil
}

// SuspendDeletion makes [DB.ApproveDeletion] fail for a reason that a scan cannot see, such as a difference between
// nodes. A nil reason ends the suspension.
func (db *DB) SuspendDeletion(reason error) {
	f := db.findings
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.suspended == nil && reason != nil {
		db.requestScan() // this node may be the cause
	}
	f.suspended = reason
}

func (db *DB) suspension() error {
	db.findings.mu.Lock()
	defer db.findings.mu.Unlock()
	if db.findings.suspended == nil && db.findings.salvaged.Load() {
		return ErrSalvaged
	}
	return db.findings.suspended
}

// salvagedSecret exists from a [Salvage] until [Store.ResumeDeletion].
const salvagedSecret = "salvaged"

// ErrSalvaged is the reason for the suspension after a [Salvage]. The blobs of lost images then look like garbage.
var ErrSalvaged = errors.New("the metadata was salvaged; review the access rules, and run skerry gc --resume " +
	"when the blobs of lost images may be deleted")

// ResumeDeletion ends the suspension after a [Salvage], if there is one.
func (s *Store) ResumeDeletion(ctx context.Context) error {
	if err := s.DeleteSecret(ctx, salvagedSecret); !errors.Is(err, ErrNotFound) {
		return err
	}
	return nil
}

// loadSalvaged notes whether the current file has salvagedSecret. The caller must hold writing, or be opening db.
func (db *DB) loadSalvaged() {
	_ = db.current.Load().bolt.View(func(tx *bbolt.Tx) error { // cannot fail while the file is open
		secrets := bucket(&txn{Tx: tx}, bucketSecrets)
		db.findings.salvaged.Store(secrets.Bucket != nil && secrets.Get([]byte(salvagedSecret)) != nil)
		return nil
	})
}

// checkAdopted checks the invariants of adopted records, which may have been corrupt before they got checksums. After
// a success, it does nothing until the next adoption.
func (db *DB) checkAdopted(ctx context.Context) error {
	db.writing.Lock()
	h := db.current.Load()
	adopted := h != nil && h.seal.adopted
	db.writing.Unlock()
	var found error
	if adopted {
		err := db.checkRecords(ctx, func(p Problem, _ error) bool {
			if p.endangersImages() {
				found = fmt.Errorf("%w: %s: %s", ErrInconsistent, p.Where, p.What)
			}
			return found == nil
		})
		if err != nil && found == nil {
			return err
		}
		db.writing.Lock()
		h.seal.adopted = found != nil
		db.writing.Unlock()
	}
	db.findings.mu.Lock()
	defer db.findings.mu.Unlock()
	db.findings.inconsistent = found
	return found
}

// ErrInconsistent is returned if the records that an older release wrote contradict each other.
var ErrInconsistent = errors.New("metadata of an older release is inconsistent")

// endangersImages reports whether p could make a part of an image look unused. Other problems must not suspend
// deletion, because only a collection removes a lost blob or a deleted corrupt manifest.
func (p Problem) endangersImages() bool {
	key, _, _ := strings.Cut(p.Where, " ")
	name, _ := parseBucketName(key)
	return name == bucketManifests || name == bucketTags || name == bucketBlobs && p.Invariant == "digest"
}

// confirmed returns the candidates that a second decision has chosen again. It reuses their memory.
func confirmed[T any, K comparable](candidates, again []T, key func(T) K) []T {
	chosen := make(map[K]bool, len(again))
	for _, c := range again {
		chosen[key(c)] = true
	}
	return slices.DeleteFunc(candidates, func(c T) bool { return !chosen[key(c)] })
}
