package meta

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/test/crash/point"
)

var (
	// ErrFull says that the disk does not take the change: it has no room, or is read-only. Nothing was
	// changed, reads go on, and the same call may succeed later.
	ErrFull = errors.New("disk cannot be written")
	// ErrDamaged says that what stands on the disk is not what was written there, what was found and
	// what to run. Nothing is repaired, and nothing is started empty, by itself.
	ErrDamaged = errors.New("database damaged")
	// ErrInUse says that another process has this data directory open.
	ErrInUse = errors.New("database in use by another process")
	// ErrClosed says that the database is closed.
	ErrClosed = errors.New("database closed")
	// ErrStale says that the disk left it open whether a checkpoint arrived. Reads go on; to write
	// again the database must be opened anew, which returns to the last checkpoint that did, and lets
	// the log apply the rest again.
	ErrStale = errors.New("durability unknown, restart to replay the log")
)

// DBConfig says where the database rests and how often it is made durable.
type DBConfig struct {
	// Dir holds the database and nothing else. It is created, with mode 0700.
	Dir string
	// Log gets what an operator would act upon; nil discards it.
	Log *slog.Logger
	// CheckpointBytes: a checkpoint is due when so many bytes were written since the last; 0 means 32 MiB.
	CheckpointBytes int64
	// CheckpointEvery: … or when so much time has passed since the last; 0 means 1 s.
	CheckpointEvery time.Duration
}

// withDefaults fills in what was left zero.
func (c DBConfig) withDefaults() DBConfig {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.CheckpointBytes == 0 {
		c.CheckpointBytes = 32 << 20
	}
	if c.CheckpointEvery == 0 {
		c.CheckpointEvery = time.Second
	}
	return c
}

// DB is the state machine (it satisfies raft.StateMachine) and every local read.
//
// Reads may be used concurrently with everything. Apply, Checkpoint, Snapshot, Install and Close
// exclude one another where they have to; the log calls Apply from one goroutine.
type DB struct {
	cfg     DBConfig
	log     *slog.Logger
	hooks   engineHooks
	metrics *metrics
	lock    *os.File // one process per directory
	due     chan struct{}
	dirty   atomic.Int64 // bytes written since the last checkpoint

	latePulls latePulls

	access    changeLog                  // see AccessGeneration
	resources changeLog                  // see ResourceGeneration
	losses    atomic.Uint64              // see LossGeneration
	nodes     atomic.Pointer[[]Node]     // see Nodes; the list is never changed
	clock     atomic.Pointer[ClockState] // see Clock
	waiting   wait.Signal                // see Changed

	verifier verifier     // of manifests
	mapped   atomic.Int64 // see countMapped
	findings *scanResults
	start    *startGate // nil if OpenDB has scanned everything
	recent   totalsLog
	long     longReads

	current atomic.Pointer[dbHandle] // what reads and writes use; nil once closed

	saving sync.Mutex // one checkpoint or install at a time, across their syncs; taken before writing

	checkpointing atomic.Pointer[time.Time] // see Checkpointing
	checkpointErr atomic.Pointer[error]     // see CheckpointError

	writing sync.Mutex // one writer; held for a transaction, never across a sync of its pages
	stale   error      // guarded by writing: why nothing may be written any more

	marks   sync.Mutex // guards the next two; held for a copy
	applied logPosition
	durable logPosition

	sums sumsCache

	streams streamChanges
	content recentChanges

	besidePruning atomic.Uint64 // see [DB.GenerationBesidePruning]
	installs      atomic.Uint64 // see [DB.Installs]
}

// An engineHooks is what the engine calls of the state machine proper and of the system, and what its tests
// put in its place.
type engineHooks struct {
	create func(*bbolt.Tx) error
	apply  func(tx *txn, index uint64, command []byte, sums *sumChanges) ([]byte, error)
	at     func(name string) // a crash point is passed
	extend extender
	read   func(file io.ReaderAt, b []byte, at int64) (int, error) // of a scan

	beforeFirstScan func() // in the background

	scanMax  int64 // see scanAtOpenMax
	mapBytes int64 // first size of the map
	pageSize int   // of a new database
	noPin    bool  // tests only: the checkpoint is not pinned
	noRoll   bool  // tests only: a start does not return to it
}

func defaultHooks() engineHooks {
	return engineHooks{
		create: createBuckets, apply: new(commandTx).apply, at: point.At, extend: extend,
		mapBytes: mapBytes, pageSize: pageSize, read: io.ReaderAt.ReadAt, scanMax: scanAtOpenMax,
		beforeFirstScan: func() { <-time.After(firstScanDelay) },
	}
}

// pinnedCheckpoints is how many checkpoints stay pinned: the last.
func (h engineHooks) pinnedCheckpoints() int {
	if h.noPin {
		return 0
	}
	return 1
}

// OpenDB opens the database in cfg.Dir, as the last checkpoint left it, or creates an empty one in a
// directory that holds none. What was applied after that checkpoint is the log's to apply again.
//
// It verifies a small database at once. Of a large one it verifies the small buckets, and the others in the background.
// It returns [ErrDamaged] for corruption, [ErrUnreadable] for a read error, and [ErrInUse].
func OpenDB(cfg DBConfig) (*DB, error) {
	return openDB(cfg, defaultHooks())
}

func openDB(cfg DBConfig, s engineHooks) (_ *DB, err error) {
	db := &DB{cfg: cfg.withDefaults(), hooks: s, metrics: newMetrics(), due: make(chan struct{}, 1)}
	db.log = db.cfg.Log
	db.findings = newFindings()
	defer func() {
		if err != nil && db.lock != nil {
			_ = durable.Unlock(db.lock)
		}
	}()
	if err := os.MkdirAll(db.cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create database directory: %w", err)
	}
	if db.lock, err = lockDir(db.cfg.Dir); err != nil {
		return nil, err
	}
	cur, err := db.findCurrent()
	if err != nil {
		return nil, err
	}
	h, m, err := db.openHandle(cur, nil)
	if err != nil {
		return nil, err
	}
	nodes, clock, err := h.load()
	if err != nil {
		h.abandon()
		return nil, damage("%s: %v", h.name, err)
	}
	db.nodes.Store(&nodes)
	db.clock.Store(clock)
	db.applied, db.durable = m, m
	db.current.Store(h)
	db.loadSalvaged()
	db.sums.saved = findSums(cfg.Dir, cur.encode())
	db.sums.seed = checksum(sumsStamp(cur.encode()))
	db.streams.reset(m.index)
	db.content.reset(m.index)
	db.sweep(cur.name)
	cur.reserveTemp(cfg.Dir, s.extend)
	db.recent.reset(m.index, &h.seal)
	if h.unverified != nil {
		db.beginFirstScan(h)
		return db, nil
	}
	return db, db.record(nil)
}

// Close takes a last checkpoint, so that the next start has nothing to replay, waits for running
// reads and closes the database. When the checkpoint fails its error is returned, and nothing is lost
// that the log still has.
func (db *DB) Close() error {
	err := db.Checkpoint(0, nil)
	db.saving.Lock()
	defer db.saving.Unlock()
	db.writing.Lock()
	h := db.current.Swap(nil)
	db.writing.Unlock()
	if h == nil {
		return ErrClosed
	}
	if _, err := db.saveSums(); err != nil {
		db.log.Warn("cannot save sums of repositories, the next start counts them", "err", err)
	}
	db.changed() // nobody waits for what does not come
	h.unpin(len(h.pins))
	h.retire()
	<-h.closed
	return errors.Join(err, durable.Unlock(db.lock))
}

// Apply applies commands in order, in ONE transaction that also stores position, the log's own
// bookkeeping of where it stands (nil leaves the stored one). It returns one result per command.
// An error, ErrFull among them, means that none was applied. Durable is what a later checkpoint
// makes durable.
//
// An index that is not above the one before, and above what is applied, is a panic: exactly-once is
// the log's duty, and going on would make this node differ from the others.
func (db *DB) Apply(indexes []uint64, commands [][]byte, position []byte) (results [][]byte, err error) {
	db.writing.Lock()
	defer db.writing.Unlock()
	defer db.metrics.applied(time.Now())
	next := db.follow(indexes, len(commands), position)
	results = make([][]byte, len(commands))
	nodes := db.nodes.Load()
	clock := db.clock.Load()
	sums := db.newSumChanges()
	after := make([]totalAt, len(commands))
	err = db.update(room(commands), func(tx *txn) error {
		for i, c := range commands {
			if results[i], err = db.hooks.apply(tx, indexes[i], c, sums); err != nil {
				return fmt.Errorf("apply entry %d: %w", indexes[i], err)
			}
			after[i] = totalAt{indexes[i], tx.totals.combined()}
		}
		if slices.ContainsFunc(commands, changesNodes.in) {
			all, err := readNodes(tx)
			if err != nil {
				return err
			}
			nodes = &all
		}
		if clock, err = clock.after(tx.Tx, sums); err != nil {
			return err
		}
		db.content.add(sums, next.index)
		return putLogPosition(tx.Tx, next)
	})
	db.followSums(sums, err)
	if err != nil {
		return nil, err
	}
	if db.findings.salvaged.Load() { // a command can only end that state
		db.loadSalvaged()
	}
	if sums.lost {
		db.losses.Add(1)
	}
	db.latePulls.add(sums.latePulls)
	db.recent.add(after)
	db.setApplied(next)
	db.nodes.Store(nodes)
	db.clock.Store(clock)
	db.streams.add(sums.streams, next.index, sums.stepped || sums.prunes > 0)
	if sums.prunes < len(commands) {
		db.besidePruning.Add(1)
	}
	db.access.note(commands, changesAccess, granteeOf)
	db.resources.note(commands, changesResources, resourceOf)
	db.changed()
	db.hooks.at("meta.applied")
	if db.dirty.Load() >= db.cfg.CheckpointBytes {
		select {
		case db.due <- struct{}{}:
		default: // Run knows already
		}
	}
	return results, nil
}

// follow checks that indexes go on from what is applied and returns the mark after them.
func (db *DB) follow(indexes []uint64, commands int, position []byte) logPosition {
	if len(indexes) != commands {
		panic(fmt.Sprintf("meta: %d indexes for %d commands", len(indexes), commands))
	}
	db.marks.Lock()
	last := db.applied.index
	kept := db.applied.position
	db.marks.Unlock()
	for _, i := range indexes {
		if i <= last {
			panic(fmt.Sprintf("meta: entry %d applied after entry %d", i, last))
		}
		last = i
	}
	if position != nil {
		kept = bytes.Clone(position)
	}
	return logPosition{index: last, position: kept}
}

// Position returns what was stored last, durable or not: applied index and position.
func (db *DB) Position() (index uint64, position []byte) {
	db.marks.Lock()
	defer db.marks.Unlock()
	return db.applied.index, bytes.Clone(db.applied.position)
}

// Durable returns index and position of the last checkpoint: what a power loss leaves.
func (db *DB) Durable() (index uint64, position []byte) {
	db.marks.Lock()
	defer db.marks.Unlock()
	return db.durable.index, bytes.Clone(db.durable.position)
}

func (db *DB) setApplied(m logPosition) {
	db.marks.Lock()
	db.applied = m
	db.marks.Unlock()
}

func (db *DB) setDurable(m logPosition) {
	db.marks.Lock()
	db.durable = m
	db.marks.Unlock()
}

// Run takes checkpoints until ctx ends: at most one every CheckpointEvery while something is new, and
// one at once when CheckpointBytes were written. It also scans the database daily, and after errors that suggest
// corruption. It does not return for corruption; see [DB.Corrupted]. It is for one goroutine.
//
// A checkpoint that finds no space is tried again, and said once. Run returns an error when the disk
// left it open what arrived (ErrStale): then the process must start anew. While the file system is read-only,
// Run does not return for that, because reads go on and a new process would find nothing better.
func (db *DB) Run(ctx context.Context) error {
	var scanning sync.WaitGroup
	defer scanning.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	scanning.Go(func() { db.scanLoop(ctx) })
	tick := time.NewTicker(db.cfg.CheckpointEvery)
	defer tick.Stop()
	failing := false
	due := db.due
	var idle idleSaver
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			due = db.due
		case <-due:
			tick.Reset(db.cfg.CheckpointEvery)
		}
		changed := db.Changed()
		err := db.Checkpoint(0, nil)
		switch {
		case errors.Is(err, ErrClosed), errors.Is(err, ErrStale) && !readOnly(db.cfg.Dir):
			return err
		case db.corruption() != nil: // the scan has logged it
		case err != nil:
			if !failing {
				db.log.ErrorContext(ctx, "checkpoint failed, keeping the last one", "err", err)
			}
			failing, due = true, nil // not before the next tick
		case failing:
			db.log.InfoContext(ctx, "checkpoints work again")
			failing = false
		default:
			idle.checkpointed(db)
			if idle.quiet >= quietCheckpoints && wait.Rest(ctx, idle.since, changed) {
				tick.Reset(db.cfg.CheckpointEvery) // so that one checkpoint covers the changes that follow
			}
		}
	}
}
