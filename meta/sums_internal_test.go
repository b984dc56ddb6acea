package meta

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// manyBlobs opens a database with so many blobs that a count has several pieces.
func manyBlobs(t *testing.T, dir string) *DB {
	t.Helper()
	db, err := OpenDB(DBConfig{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	db.writing.Lock()
	defer db.writing.Unlock()
	err = db.update(1<<20, func(tx *txn) error {
		for i := range id(2 * pieceRecords) {
			if err := bucket(tx, bucketBlobs).Put(keyID(i), blobRecord{packed: make([]byte, 33)}.pack()); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// TestACountOfSumsEnds stops a count before it has read everything: by its context, and by the end of the database.
func TestACountOfSumsEnds(t *testing.T) {
	db := manyBlobs(t, t.TempDir())
	ctx, stop := context.WithCancel(t.Context())
	stop()
	if err := db.startSums(ctx.Err); !errors.Is(err, context.Canceled) {
		t.Errorf("stopped, a count ends with %v", err)
	}
	h, tx, err := db.beginRead()
	if err != nil {
		t.Fatal(err)
	}
	closed := make(chan error)
	go func() { closed <- db.Close() }()
	for db.current.Load() != nil {
		runtime.Gosched()
	}
	if _, err := db.walkFrom(t.Context().Err, h, tx); !errors.Is(err, ErrClosed) {
		t.Errorf("when the database is closed, a count ends with %v", err)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

// TestSumsAreSavedOnlyWithTheirState stops a database that can no longer be written.
func TestSumsAreSavedOnlyWithTheirState(t *testing.T) {
	dir := t.TempDir()
	db := manyBlobs(t, dir)
	if err := db.startSums(t.Context().Err); err != nil {
		t.Fatal(err)
	}
	db.writing.Lock()
	db.stale = ErrStale
	db.writing.Unlock()
	if err := db.Close(); !errors.Is(err, ErrStale) {
		t.Errorf("closed with %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, sumsName)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("sums were saved of a state that was not (%v)", err)
	}
}
