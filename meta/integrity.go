package meta

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// ErrUnreadable is returned if the disk reports an error for a read. It is then unknown whether the database is intact.
var ErrUnreadable = errors.New("database cannot be read")

const (
	scanEvery = 24 * time.Hour
	// unreadableMax is how long read errors may last before the database counts as corrupt.
	unreadableMax = 10 * time.Minute
	// The pause between scans that errors ask for doubles from rescanFirst to rescanLongest.
	rescanFirst   = time.Second
	rescanLongest = time.Minute
)

// Integrity is what the scans of a database have found (I14, I15).
type Integrity struct {
	// Corrupt is the confirmed corruption, and never goes away. It wraps [ErrDamaged], and after ten minutes of read
	// errors also [ErrUnreadable].
	Corrupt error
	// Unknown is the reason why the database is not verified: a scan has failed, or the first one takes long.
	Unknown error
	// Suspended is another reason why nothing is deleted; see [DB.ApproveDeletion].
	Suspended error
	// Verified is when the last successful scan ended.
	Verified time.Time
}

// scanResults are the results of scans.
type scanResults struct {
	turn      chan struct{} // has a value while a scan runs
	requested chan struct{} // has a value if a scan is wanted soon
	corrupted chan struct{} // closed when corrupt is set
	corrupt   atomic.Pointer[error]
	salvaged  atomic.Bool   // see loadSalvaged
	begun     atomic.Uint64 // number of the last scan that has begun
	passed    uint64        // guarded by turn: number of the last scan that succeeded

	mu           sync.Mutex // guards the fields below; never held across I/O
	verified     time.Time
	unreadable   error
	failingSince time.Time
	suspended    error // see SuspendDeletion
	inconsistent error // see checkAdopted
}

func newFindings() *scanResults {
	return &scanResults{turn: make(chan struct{}, 1), requested: make(chan struct{}, 1), corrupted: make(chan struct{})}
}

// Integrity returns the present findings. It reads only memory, and works after Close.
func (db *DB) Integrity() Integrity {
	f, suspended := db.findings, db.suspension()
	f.mu.Lock()
	defer f.mu.Unlock()
	i := Integrity{Corrupt: db.corruption(), Unknown: f.unreadable, Verified: f.verified, Suspended: suspended}
	if i.Suspended == nil {
		i.Suspended = f.inconsistent
	}
	if i.Corrupt == nil && i.Unknown == nil && i.Verified.IsZero() && !db.start.closed() {
		i.Unknown = errFirstScan
	}
	return i
}

// Corrupted returns a channel that is closed when corruption is confirmed. From then on, reads and writes return
// [Integrity.Corrupt]. The caller must close the database and replace it.
func (db *DB) Corrupted() <-chan struct{} { return db.findings.corrupted }

// corruption returns the confirmed corruption, or nil.
func (db *DB) corruption() error {
	if err := db.findings.corrupt.Load(); err != nil {
		return *err
	}
	return nil
}

// suspicious reports whether err may come from corruption.
func suspicious(err error) bool { return errors.Is(err, ErrDamaged) || errors.Is(err, ErrCorrupt) }

// suspect requests a scan if err is suspicious.
func (db *DB) suspect(err error) {
	if suspicious(err) {
		db.requestScan()
	}
}

func (db *DB) requestScan() {
	select {
	case db.findings.requested <- struct{}{}:
	default: // one is requested already
	}
}

// record keeps the result of a complete or failed scan of the current file, and returns it.
func (db *DB) record(err error) error {
	f := db.findings
	f.mu.Lock()
	first := f.unreadable == nil
	switch {
	case err == nil:
		f.verified, f.unreadable = time.Now(), nil
	case errors.Is(err, ErrDamaged):
	case first:
		f.unreadable, f.failingSince = err, time.Now()
	case time.Since(f.failingSince) >= unreadableMax:
		err = fmt.Errorf("%w: read errors have lasted for %v: %w; check the disk", ErrDamaged, unreadableMax, err)
	}
	f.mu.Unlock()
	db.metrics.scanned(err)
	switch {
	case errors.Is(err, ErrDamaged):
		if f.corrupt.CompareAndSwap(nil, &err) {
			close(f.corrupted)
			db.log.Error("metadata is corrupt", "err", err)
		}
	case err != nil:
		db.requestScan()
		if first {
			db.log.Warn("cannot verify the metadata, trying again", "err", err)
		}
	}
	return err
}

// unreadable reports whether the last scan ended with a read error.
func (db *DB) unreadable() bool { return errors.Is(db.Integrity().Unknown, ErrUnreadable) }

// scanLoop scans daily and on request, until ctx ends or corruption is confirmed.
func (db *DB) scanLoop(ctx context.Context) {
	daily := time.NewTicker(scanEvery)
	defer daily.Stop()
	pause := rescanFirst
	for db.corruption() == nil {
		fromDisk := false
		select {
		case <-ctx.Done():
			return
		case <-daily.C:
			fromDisk, pause = true, rescanFirst
		case <-db.findings.requested:
		}
		begun := time.Now()
		rest := pause
		if db.verify(ctx, fromDisk) == nil { // the scan results have the error
			rest += 10 * time.Since(begun) // an adopted corrupt record requests a scan at each read
		}
		select {
		case <-ctx.Done():
		case <-time.After(rest):
		}
		pause = min(2*pause, rescanLongest)
	}
}
