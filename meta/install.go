package meta

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/bbolt"

	"skerry.dev/skerry/blobstore/durable"
)

// Install replaces the whole state by the database file at path, which a [Snapshot] wrote. The file must be on the
// same file system. If it is in Dir, its name must end in ".tmp". After a success, the file does not exist at path
// any more.
//
// A crash before Install returns leaves either the old state or the new one. Reads that have begun continue with the
// old state. Apply waits only for the short switch. If the file is corrupt, Install returns [ErrDamaged] and
// changes nothing.
func (db *DB) Install(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("install database: %w", err)
	}
	c, scanned, err := inspect(f)
	if err != nil {
		return fmt.Errorf("install %s: %w", path, err)
	}
	db.saving.Lock()
	defer db.saving.Unlock()
	old := db.current.Load() // replaced only with saving locked
	if old == nil {
		return ErrClosed
	}
	c.name = nextName(old.name)
	file := filepath.Join(db.cfg.Dir, c.name)
	if err := os.Rename(path, file); err != nil {
		return fmt.Errorf("install database: %w", err)
	}
	// A crash before the rename of CURRENT leaves an unused file, which the next start removes.
	db.hooks.at("install.received")
	h, m, err := db.openHandle(c, scanned)
	if err != nil {
		return errors.Join(err, os.Remove(file))
	}
	nodes, clock, err := h.load()
	if err != nil {
		return errors.Join(damage("%s: %v", h.name, err), db.discard(h))
	}
	if err := db.replace(h, c, m, nodes, clock); err != nil {
		return err
	}
	db.hooks.at("install.opened")
	old.unpin(len(old.pins))
	old.retire() // its last reader closes it
	if err := os.Remove(filepath.Join(db.cfg.Dir, old.name)); err != nil {
		db.log.Warn("cannot remove the old database file, the next start tries again", "file", old.name, "err", err)
	}
	go db.countSums(nil) // ends with the database
	return db.record(nil)
}

// replace makes h the current database, first on the disk by the rename of CURRENT, and then in memory. h was opened
// with c and is at m. After an error before the rename, h is removed and nothing has changed. After an error of the
// rename, nothing more is written, and the next start uses the state in CURRENT.
func (db *DB) replace(h *dbHandle, c currentState, m logPosition, nodes []Node, clock *ClockState) error {
	db.writing.Lock()
	defer db.writing.Unlock()
	if err := cmp.Or(db.corruption(), db.stale); err != nil {
		return errors.Join(err, db.discard(h))
	}
	var dir *os.File
	err := durable.SyncDir(db.cfg.Dir) // the directory entry must be durable before CURRENT refers to it
	if err == nil {
		dir, err = c.prepare(db.cfg.Dir)
	}
	if err != nil {
		return full(errors.Join(fmt.Errorf("write %s: %w", currentName, err), db.discard(h)))
	}
	defer dir.Close()
	if err := c.publish(dir); err != nil {
		h.abandon()
		db.stale = fmt.Errorf("%w: publish %s: %w", ErrStale, currentName, err)
		return db.stale
	}
	c.reserveTemp(db.cfg.Dir, db.hooks.extend)
	db.hooks.at("install.renamed")
	db.recent.reset(m.index, &h.seal)
	db.setApplied(m)
	db.setDurable(m)
	db.dirty.Store(0)
	db.content.reset(m.index) // before a reader sees the new state
	db.current.Store(h)
	db.loadSalvaged()
	db.dropSums()
	db.streams.reset(m.index)
	db.installs.Add(1)
	db.besidePruning.Add(1)
	db.access.reset()
	db.resources.reset()
	db.losses.Add(1)
	db.nodes.Store(&nodes)
	db.clock.Store(clock)
	db.changed()
	return nil
}

// Installs counts the calls of [DB.Install] that have replaced the state. A log index from before such a call does not
// identify the content, because a repair can install other content at the same index.
func (db *DB) Installs() uint64 { return db.installs.Load() }

// discard closes and removes the file of a handle that never became current.
func (db *DB) discard(h *dbHandle) error {
	h.abandon()
	return os.Remove(filepath.Join(db.cfg.Dir, h.name))
}

// nextName returns the name of the database file that follows name.
func nextName(name string) string {
	n, _ := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(name, filePrefix), fileSuffix))
	return fileName(n + 1)
}

// CheckFile reads a whole database file that a [Snapshot] wrote, without changing it. It returns
// [ErrDamaged] if the file is corrupt, and another error if the file system cannot lock or map the file.
func CheckFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return CheckOpenFile(f)
}

// CheckOpenFile is [CheckFile] for an open file. It closes f.
func CheckOpenFile(f *os.File) error {
	_, _, err := inspect(f)
	return err
}

// inspect is [CheckOpenFile], and returns the content of CURRENT, except the name. It takes a second per GB.
// That is acceptable, because the file came over a network or from an archive.
func inspect(f *os.File) (c currentState, s *fileScan, err error) {
	defer f.Close()
	faults := debug.SetPanicOnFault(true)
	defer func() {
		debug.SetPanicOnFault(faults)
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, p)
		}
	}()
	info, err := f.Stat()
	if err != nil {
		return c, nil, err
	}
	if info.Size() == 0 { // bbolt would initialize the file
		return c, nil, fmt.Errorf("%w: the file is empty", ErrDamaged)
	}
	b, err := bbolt.Open(f.Name(), 0, &bbolt.Options{
		ReadOnly: true, Timeout: time.Second, NoStatistics: true,
		OpenFile: func(string, int, os.FileMode) (*os.File, error) { return f, nil }, // the name may lead elsewhere by now
	})
	if errors.As(err, new(syscall.Errno)) {
		return c, nil, fmt.Errorf("lock and map the database: %w", err)
	}
	if err != nil {
		return c, nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	defer b.Close() // nothing was written
	err = b.View(func(tx *bbolt.Tx) (err error) {
		if info.Size() < tx.Size() {
			return fmt.Errorf("the file has only %d bytes of %d", info.Size(), tx.Size())
		}
		preload(f, tx.Size())
		c.metas, s, err = scanTx(f, tx)
		return err
	})
	if errors.Is(err, ErrUnreadable) {
		return c, nil, err
	}
	if err != nil {
		return c, nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	c.index, c.pageSize = s.mark.index, len(c.metas)/2
	return c, s, nil
}
