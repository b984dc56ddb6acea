package meta

import (
	"context"
	"errors"
	"io"

	"go.etcd.io/bbolt"
)

// errReplaced ends the scan of a file that was closed or replaced meanwhile.
var errReplaced = errors.New("the database file was replaced")

// Verify reads every page in use, and compares the records with their checksums. The scan begins after the call, and
// concurrent calls share one. Reads and writes continue meanwhile. Verify returns [ErrDamaged] if corruption is
// confirmed; see [DB.Corrupted]. After any other error, such as [ErrUnreadable], the result is unknown.
func (db *DB) Verify(ctx context.Context) error { return db.verify(ctx, false) }

// verify reads through the page cache, as requests do. With fromDisk, it also reads what the next boot would find.
func (db *DB) verify(ctx context.Context, fromDisk bool) error {
	f := db.findings
	before := f.begun.Load()
	select {
	case f.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-f.turn }()
	if f.passed > before && !fromDisk {
		return db.corruption()
	}
	number := f.begun.Add(1)
	for { // again after each install
		db.writing.Lock()
		s, err := db.beginSealed()
		db.writing.Unlock()
		if err != nil {
			return err
		}
		err = db.scanCurrent(ctx.Err, s, fromDisk || db.unreadable()) // the cache must not hide a read error
		if err == nil {
			f.passed = number
			db.renewCorruptCurrent()
		}
		if !errors.Is(err, errReplaced) {
			return err
		}
	}
}

// A checksummedTx is a read transaction, together with what memory says about its state.
type checksummedTx struct {
	h    *dbHandle
	tx   *bbolt.Tx
	txID int
	seal expectedTotals
}

// beginSealed opens the newest state. The caller must hold writing, and must end the result.
func (db *DB) beginSealed() (*checksummedTx, error) {
	h, tx, err := db.beginRead()
	if err != nil {
		return nil, err
	}
	return &checksummedTx{h: h, tx: tx, txID: h.txID, seal: h.seal}, nil
}

func (t *checksummedTx) end() error {
	defer t.h.release()
	return t.tx.Rollback()
}

// scan verifies the state of t. It returns [ErrDamaged] or [ErrUnreadable].
func (t *checksummedTx) scan(file io.ReaderAt) (_ *fileScan, err error) {
	defer func() { err = scanError(t.h.name, err) }()
	if t.tx.ID() != t.txID {
		return nil, errMetaPage
	}
	_, result, err := scanTx(file, t.tx)
	if err != nil {
		return nil, err
	}
	if t.txID >= t.h.createdID && result.buckets > 0 && result.buckets < int(bucketCount) {
		return nil, errors.New("a bucket is missing") // an empty one has no checksum
	}
	return result, result.compare(&t.seal, allBuckets)
}

// scanCurrent scans s, records the result, and ends s. It stops if ended returns an error. The caller must have the
// turn.
func (db *DB) scanCurrent(ended func() error, s *checksummedTx, fromDisk bool) error {
	defer db.long.begin()()
	defer func() { _ = s.end() }() // cannot fail for an open read transaction
	stopped := func() error {
		if db.current.Load() != s.h {
			return errReplaced
		}
		return ended()
	}
	cache := db.stoppable(s.h.file, stopped)
	preload(cache, s.tx.Size())
	result, err := s.scan(cache)
	if err == nil && fromDisk {
		disk, done := uncached(s.h.file)
		_, err = s.scan(viaCache(db.stoppable(disk, stopped), cache, s.tx.Size()))
		done()
	}
	if err := stopped(); err != nil {
		return err
	}
	if err == nil && !s.seal.known {
		db.adopt(s, result.found)
	}
	return db.record(err)
}

// stoppable returns a reader of file that fails as soon as stopped returns an error.
func (db *DB) stoppable(file io.ReaderAt, stopped func() error) io.ReaderAt {
	return readerFunc(func(b []byte, at int64) (int, error) {
		if err := stopped(); err != nil {
			return 0, err
		}
		return db.hooks.read(file, b, at)
	})
}

// adopt gives checksums to the records of an older release. A scan of s has found them.
func (db *DB) adopt(s *checksummedTx, found totals) {
	db.writing.Lock()
	defer db.writing.Unlock()
	if db.current.Load() != s.h {
		return
	}
	s.h.seal.adopt(found, s.seal.totals)
	index, _ := db.Position()
	db.recent.reset(index, &s.h.seal)
	_ = db.update(roomAlways, func(*txn) error { return nil }) // on a full disk, the next write stores them
}

// renewCorruptCurrent makes a checkpoint due if CURRENT cannot be decoded, because the next start would fail.
func (db *DB) renewCorruptCurrent() {
	if _, err := readCurrent(db.cfg.Dir); err != nil {
		db.log.Warn("cannot read the checkpoint file, writing it again", "err", err)
		db.dirty.Add(pageSize)
	}
}
