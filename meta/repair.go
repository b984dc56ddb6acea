package meta

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/bbolt"

	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/test/crash/point"
)

const (
	repairDir  = "repair"   // where a repair builds the new database
	keptSuffix = ".damaged" // of a database file that a repair has replaced
	// copyBatch is the number of bytes that a repair copies in one transaction.
	copyBatch = 32 << 20
)

// Rebuild replaces the database in dir, which must be closed, by the file that a [Snapshot] wrote. If snapshot is nil,
// the new database begins empty. fit must return an error unless the log continues the new database, and may apply
// the log to it.
//
// The result must pass [DB.Verify]. Otherwise the database in dir does not change. The old file is kept until the
// next repair. After a crash, the caller must repeat the repair unless the database opens and passes Verify.
func Rebuild(ctx context.Context, dir string, snapshot io.Reader, fit func(*DB) error) error {
	return replaceDB(ctx, dir, func(r dbRepair, db *DB) error {
		if snapshot != nil {
			if err := r.install(db, snapshot); err != nil {
				return err
			}
		}
		return fit(db)
	})
}

// RebuildFromFile is [Rebuild] from the database file as the file describes itself, without CURRENT. That state was
// never synced as a whole, so the result must also pass [DB.Check].
func RebuildFromFile(ctx context.Context, dir string, fit func(*DB) error) error {
	return replaceDB(ctx, dir, func(r dbRepair, db *DB) error {
		if err := r.installOld(db); err != nil {
			return err
		}
		if err := fit(db); err != nil {
			return err
		}
		for p, err := range db.Check(ctx) {
			if err != nil {
				return err
			}
			return fmt.Errorf("%s: %s", p.Where, p.What)
		}
		return nil
	})
}

// VerifyDisk is [DB.Verify], and then scans again without the page cache, which may hide a fault of the disk.
func (db *DB) VerifyDisk(ctx context.Context) error { return db.verify(ctx, true) }

// A dbRepair is one call of replaceDB.
type dbRepair struct {
	dir     string
	scratch string
	old     []string // the database files in dir, oldest first
}

// replaceDB lets fill build a database in a scratch directory, and makes it the database of dir.
func replaceDB(ctx context.Context, dir string, fill func(dbRepair, *DB) error) (err error) {
	lock, err := lockDir(dir)
	if err != nil {
		return err
	}
	r := dbRepair{dir: dir, scratch: filepath.Join(dir, repairDir)}
	defer func() { err = errors.Join(err, os.RemoveAll(r.scratch), durable.Unlock(lock)) }()
	files, err := filesIn(dir)
	if err != nil {
		return err
	}
	for _, name := range files {
		switch {
		case isDatabase(name):
			r.old = append(r.old, name)
		case name == repairDir, strings.HasSuffix(name, keptSuffix): // earlier repairs must not fill the disk
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	if err := r.build(ctx, fill); err != nil {
		return err
	}
	point.At("repair.built")
	if err := r.publish(); err != nil {
		return fmt.Errorf("replace the database: %w", err)
	}
	return nil
}

// build creates a database in the scratch directory, calls fill, and verifies the result.
func (r dbRepair) build(ctx context.Context, fill func(dbRepair, *DB) error) (err error) {
	db, err := OpenDB(DBConfig{Dir: r.scratch})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := fill(r, db); err != nil {
		return err
	}
	if err := db.Checkpoint(0, nil); err != nil {
		return err
	}
	if index, _ := db.Durable(); index == 0 {
		return errors.New("it has no committed entry")
	}
	return db.Verify(ctx)
}

// install fills db with a snapshot.
func (r dbRepair) install(db *DB, snapshot io.Reader) error {
	path := filepath.Join(r.scratch, "snapshot"+tempSuffix)
	if err := durable.WriteInPlace(path, snapshot, os.O_EXCL, 0o600); err != nil {
		return err
	}
	return db.Install(path)
}

// installOld fills db with the records of the newest old file.
func (r dbRepair) installOld(db *DB) error {
	if len(r.old) == 0 {
		return errors.New("it is missing")
	}
	path := filepath.Join(r.dir, r.old[len(r.old)-1])
	if r.overwritten(path) {
		return errors.New("its first pages are those of " + currentName + ", with which it does not open")
	}
	if err := CheckFile(path); err != nil && !errors.Is(err, errFreelist) { // the copy gets a new freelist
		return err
	}
	copied := filepath.Join(r.scratch, "copy"+tempSuffix)
	if err := copyRecords(copied, path); err != nil {
		return err
	}
	return db.Install(copied)
}

// overwritten reports whether a database file starts with the meta pages in CURRENT. A failed start of an older release
// can leave them there. They may lead to a mixture of outdated pages that looks valid.
func (r dbRepair) overwritten(path string) bool {
	c, err := readCurrent(r.dir)
	if err != nil {
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // only read
	metas := make([]byte, len(c.metas))
	_, err = io.ReadFull(f, metas)
	return err == nil && bytes.Equal(metas, c.metas)
}

// copyRecords writes the records of a database file into a new one. A copy of the pages would also have the freelist,
// which may be outdated after a power cut.
func copyRecords(to, from string) (err error) {
	source, err := bbolt.Open(from, 0, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	target, err := bbolt.Open(to, 0o600, &bbolt.Options{PageSize: source.Info().PageSize})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, target.Close()) }()
	return guarded(from, func() error { return bbolt.Compact(target, source, copyBatch) })
}

// publish makes the database in the scratch directory the current one. After a crash before CURRENT is replaced, the
// new file is the newest old file of the next repair.
func (r dbRepair) publish() error {
	c, err := readCurrent(r.scratch)
	if err != nil {
		return err
	}
	built := filepath.Join(r.scratch, c.name)
	if len(r.old) > 0 {
		c.name = nextName(r.old[len(r.old)-1])
	}
	if err := durable.Rename(built, filepath.Join(r.dir, c.name)); err != nil {
		return err
	}
	point.At("repair.moved")
	for _, name := range r.old { // a start would remove them
		path := filepath.Join(r.dir, name)
		if err := durable.Rename(path, path+keptSuffix); err != nil {
			return err
		}
	}
	point.At("repair.old-kept")
	return c.write(r.dir)
}

func readCurrent(dir string) (currentState, error) {
	b, err := os.ReadFile(filepath.Join(dir, currentName))
	if err != nil {
		return currentState{}, err
	}
	return decodeCurrent(b)
}
