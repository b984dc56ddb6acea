package meta

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"skerry.dev/skerry/blobstore/durable"
)

const (
	repairDir  = "repair"   // where Repair builds the new database
	keptSuffix = ".damaged" // of a database file that Repair has replaced
	// copyBatch is the number of bytes that Repair copies in one transaction.
	copyBatch = 32 << 20
)

// Repair replaces a database that does not open because of [ErrDamaged]. It returns false and no error if the database
// opens. replay must apply the log to a database, and must fail if the log does not continue that database.
//
// Repair first replays the log into an empty database, which gives the exact state. If the start of the log was
// discarded, it uses the database file as the file describes itself, without CURRENT. The result must pass [DB.Check].
// Otherwise nothing changes. The old file is kept.
func Repair(ctx context.Context, cfg DBConfig, replay func(*DB) error) (repaired bool, err error) {
	db, err := OpenDB(cfg)
	if err == nil {
		return false, db.Close()
	}
	if !errors.Is(err, ErrDamaged) {
		return false, err
	}
	lock, err := lockDir(cfg.Dir)
	if err != nil {
		return false, err
	}
	r := repair{dir: cfg.Dir, scratch: filepath.Join(cfg.Dir, repairDir), replay: replay}
	defer func() { err = errors.Join(err, os.RemoveAll(r.scratch), durable.Unlock(lock)) }()
	files, err := filesIn(cfg.Dir)
	if err != nil {
		return false, err
	}
	r.old = slices.DeleteFunc(files, func(name string) bool { return !isDatabase(name) })
	if logErr := r.build(ctx, func(*DB) error { return nil }); logErr != nil {
		if fileErr := r.build(ctx, r.installOld); fileErr != nil {
			return false, fmt.Errorf("the metadata cannot be repaired, and is unchanged; restore a backup with skerry "+
				"restore\nfrom the log: %w\nfrom the database file: %w", logErr, fileErr)
		}
	}
	if err := r.publish(); err != nil {
		return false, fmt.Errorf("replace the database: %w", err)
	}
	return true, nil
}

// A repair is one call of [Repair].
type repair struct {
	dir     string
	scratch string
	old     []string // the database files in dir, oldest first
	replay  func(*DB) error
}

// build creates a database in the scratch directory, lets seed fill it, replays the log, and checks the result.
func (r repair) build(ctx context.Context, seed func(*DB) error) (err error) {
	if err := os.RemoveAll(r.scratch); err != nil {
		return err
	}
	db, err := OpenDB(DBConfig{Dir: r.scratch})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := seed(db); err != nil {
		return err
	}
	if err := r.replay(db); err != nil {
		return err
	}
	if err := db.Checkpoint(0, nil); err != nil {
		return err
	}
	if index, _ := db.Durable(); index == 0 {
		return errors.New("it has no committed entry")
	}
	for p, err := range db.Check(ctx) {
		if err != nil {
			return err
		}
		return fmt.Errorf("%s: %s", p.Where, p.What)
	}
	return nil
}

// installOld fills db with the records of the newest old file.
func (r repair) installOld(db *DB) error {
	if len(r.old) == 0 {
		return errors.New("it is missing")
	}
	path := filepath.Join(r.dir, r.old[len(r.old)-1])
	if r.overwritten(path) {
		return errors.New("its first pages are those of " + currentName + ", with which it does not open")
	}
	if err := CheckFile(path); err != nil {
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
func (r repair) overwritten(path string) bool {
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
// new file is the newest old file of the next Repair.
func (r repair) publish() error {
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
	for _, name := range r.old { // a start would remove them
		path := filepath.Join(r.dir, name)
		if err := durable.Rename(path, path+keptSuffix); err != nil {
			return err
		}
	}
	if err := c.writeTemp(r.dir); err != nil {
		return err
	}
	return c.publish(r.dir)
}

func readCurrent(dir string) (current, error) {
	b, err := os.ReadFile(filepath.Join(dir, currentName))
	if err != nil {
		return current{}, err
	}
	return decodeCurrent(b)
}
