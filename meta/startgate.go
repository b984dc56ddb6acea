package meta

import (
	"errors"
	"sync/atomic"
	"time"
)

const (
	// scanAtOpenMax is the size from which OpenDB verifies only the small buckets before it returns.
	scanAtOpenMax = 16 << 20
	// startWait is how long after the start requests wait for the first scan. After that, pulls matter more (I8).
	startWait = 5 * time.Second
	// firstScanDelay leaves the CPU and the disk to the start and to the first pull.
	firstScanDelay = 100 * time.Millisecond
)

var (
	errFirstScan   = errors.New("the first scan since the start has not finished")
	errUnconfirmed = errors.New("records do not confirm each other")
)

// small reports whether a bucket does not grow with the images. A start needs these buckets, and verifies them first.
func (b bucketName) small() bool {
	switch b {
	case bucketSystem, bucketRules, bucketAccounts, bucketSecrets, bucketLocks, bucketResources, bucketTokens,
		bucketBindings, bucketNodes, bucketQuotas:
		return true
	default:
		return false
	}
}

// A startGate holds requests back during the first scan of a large database. A nil gate is open.
type startGate struct {
	scanned chan struct{} // closed when the scan has ended, with any result
	until   time.Time
	serving atomic.Bool // see HoldRequests
}

func (g *startGate) closed() bool {
	if g == nil {
		return false
	}
	select {
	case <-g.scanned:
		return false
	default:
		return time.Now().Before(g.until)
	}
}

// holdsReads reports whether a read must pass the gate.
func (g *startGate) holdsReads() bool { return g.closed() && g.serving.Load() }

func (g *startGate) wait() {
	if g.closed() {
		select {
		case <-g.scanned:
		case <-time.After(time.Until(g.until)):
		}
	}
}

// beginFirstScan scans the checkpoint as it was opened, because that state has the freelist on which all writes rely.
func (db *DB) beginFirstScan(h *dbHandle) {
	h.acquire()
	s := &checksummedTx{h: h, tx: h.unverified, txID: h.unverified.ID(), seal: h.seal}
	h.unverified = nil
	db.start = &startGate{scanned: make(chan struct{}), until: time.Now().Add(startWait)}
	db.findings.turn <- struct{}{}
	go func() { // cannot wait for Run, because errors before Run wait for it; Close ends it
		db.hooks.beforeFirstScan()
		_ = db.scanCurrent(func() error { return nil }, s, false) // the scan results have the error
		close(db.start.scanned)
		<-db.findings.turn
	}()
}

// HoldRequests must be called before the node serves. From then on, reads of unverified buckets wait like
// [DB.AwaitFirstScan], except successful pulls. The reads of the start itself must not wait, or no pull could pass.
func (db *DB) HoldRequests() {
	if db.start != nil {
		db.start.serving.Store(true)
	}
}

// AwaitFirstScan waits until the database was scanned once, but only until five seconds after it was opened. It
// returns [Integrity.Corrupt].
func (db *DB) AwaitFirstScan() error {
	db.start.wait()
	return db.corruption()
}

// viewPull is view for the reads of a pull. They need not wait for the first scan if they succeed with tx.confirm set.
// A failure waits, because no other record confirms an absence. So fn may be called twice.
func (db *DB) viewPull(fn func(tx *txn) error) error {
	if db.start.holdsReads() {
		err := db.view(func(tx *txn) error {
			tx.confirm = true
			return fn(tx)
		})
		if err == nil {
			return nil
		}
	}
	return db.view(fn)
}

// explainPanic is mustDamage, but blames any panic on corruption that the first scan confirms. Otherwise a corrupt
// record could crash each start before the scan finds it.
func (db *DB) explainPanic(h *dbHandle, p any) error {
	if err := db.AwaitFirstScan(); err != nil {
		return err
	}
	return mustDamage(h.name, p)
}
