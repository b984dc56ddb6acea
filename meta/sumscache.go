package meta

import (
	"fmt"
	"os"
	"runtime"
	"sync"

	"go.etcd.io/bbolt"
)

// sumsCache has the sums of the current state. They come from the last clean stop, or from a walk through the database.
// From then on, each transaction of the log brings them up to date. So a start waits for nothing, a push writes not one
// page more, and nodes of different versions need not agree on anything.
type sumsCache struct {
	walking sync.Mutex // held by the one read that walks

	mu    sync.Mutex // guards now and all that it leads to; taken after DB.writing
	now   *usageSums // nil before they are read or counted, and after another state was installed
	saved *os.File   // guarded by mu: has the sums of the last clean stop, which are current until something changes them
	rest  int64      // guarded by mu: if now is not nil, where the rest of saved begins
	seed  uint32     // the checksum of the stamp of saved

	since *[]func(*usageSums) // guarded by DB.writing: what changed since the walk began; nil while nobody walks
}

// withSums calls fn with the current sums of repositories, namespaces and the disk. fn must not keep them, must not
// write, and must not ask for facts of ids.
func (db *DB) withSums(fn func(s *usageSums) error) error { return db.readSums(false, fn) }

// withIDs is withSums for an fn that asks for facts of ids.
func (db *DB) withIDs(fn func(s *usageSums) error) error { return db.readSums(true, fn) }

func (db *DB) readSums(all bool, fn func(s *usageSums) error) error {
	k := &db.sums
	for {
		k.mu.Lock()
		k.load(all)
		if k.now != nil {
			defer k.mu.Unlock()
			k.now.order()
			return fn(k.now)
		}
		k.mu.Unlock()
		if err := db.startSums(nil); err != nil {
			return fmt.Errorf("sum up repositories: %w", err)
		}
	}
}

// countSums counts the sums beside all other work, so that no list and no push has to wait for that. It ends early if
// ended, which may be nil, returns an error.
func (db *DB) countSums(ended func() error) {
	if err := db.startSums(ended); err != nil {
		db.log.Debug("sums of repositories are not counted yet", "err", err)
	}
}

// startSums walks the database, unless another read just did or the sums were saved.
func (db *DB) startSums(ended func() error) error {
	k := &db.sums
	k.walking.Lock()
	defer k.walking.Unlock()
	k.mu.Lock()
	done := k.now != nil || k.saved != nil
	k.mu.Unlock()
	if done {
		return nil
	}
	since := &[]func(*usageSums){}
	db.writing.Lock()
	h, tx, err := db.beginRead()
	if err == nil {
		k.since = since
	}
	db.writing.Unlock()
	if err != nil {
		return err
	}
	s, err := db.walkFrom(ended, h, tx)
	db.writing.Lock()
	defer db.writing.Unlock()
	if k.since != since { // another state was installed: this one is of no use
		return nil
	}
	k.since = nil
	if err != nil {
		return err
	}
	s.apply(*since)
	k.mu.Lock()
	k.now = s
	k.mu.Unlock()
	return nil
}

// beginRead opens a transaction that walkFrom ends. The caller holds writing, so that the transaction sees
// exactly what was applied.
func (db *DB) beginRead() (*dbHandle, *bbolt.Tx, error) {
	h, err := db.hold()
	if err != nil {
		return nil, nil, err
	}
	tx, err := h.bolt.Begin(false)
	if err != nil {
		h.release()
		return nil, nil, fmt.Errorf("begin read: %w", err)
	}
	return h, tx, nil
}

// walkFrom reads the sums of a transaction, and ends it. It stops if ended returns an error or h is no longer current.
func (db *DB) walkFrom(ended func() error, h *dbHandle, tx *bbolt.Tx) (s *usageSums, err error) {
	defer db.long.begin()()
	defer h.release()
	defer func() { _ = tx.Rollback() }() // never fails: it is open, and reads
	defer h.returnPages()                // while the transaction keeps the file where it is mapped
	if err := db.AwaitFirstScan(); err != nil {
		return nil, err
	}
	err = guarded(h.name, func() error {
		s, err = walkSums(&txn{Tx: tx}, func() error {
			runtime.Gosched()
			if db.current.Load() != h {
				return ErrClosed
			}
			if ended == nil {
				return nil
			}
			return ended()
		})
		return err
	})
	return s, err
}

// newSumChanges returns where the next transaction notes what it changes of the sums. The caller holds writing.
func (db *DB) newSumChanges() *sumChanges {
	k := &db.sums
	k.mu.Lock()
	defer k.mu.Unlock()
	return &sumChanges{kept: k, on: k.now != nil || k.saved != nil || k.since != nil}
}

// followSums brings the sums up to date after a transaction, which failed if err is not nil. The caller holds
// writing.
func (db *DB) followSums(b *sumChanges, err error) {
	k := &db.sums
	switch {
	case err != nil && b.ahead, b.stepped:
		db.dropSums()
	case err != nil || len(b.changes) == 0 && !b.ahead:
	case k.since != nil && !b.ahead:
		*k.since = append(*k.since, b.changes...)
	default:
		k.since = nil // the transaction has walked for itself
		k.mu.Lock()
		defer k.mu.Unlock()
		k.load(true)
		if k.now == nil { // the saved sums cannot be read
			return
		}
		k.now.apply(b.changes)
		if k.now.broken {
			db.log.Error("sums of repositories do not match the database, counting again")
			k.now = nil
		}
	}
}

// dropSums has the next read walk again. The caller holds writing.
func (db *DB) dropSums() {
	k := &db.sums
	k.since = nil
	k.mu.Lock()
	defer k.mu.Unlock()
	k.now = nil
	k.forget()
}

// apply makes changes in their order.
func (s *usageSums) apply(changes []func(*usageSums)) {
	for _, change := range changes {
		change(s)
	}
	if len(s.moved) >= 64 { // nobody asks for the order
		s.order()
	}
}
