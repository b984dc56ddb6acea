package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/cluster/spare"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// The pause after a failed attempt doubles from retryMin. For the own disk, it ends at retryDiskMax.
const retryMin, retryDiskMax = 500 * time.Millisecond, 5 * time.Minute

// A repairSource is a place from which the metadata may be restored.
type repairSource struct {
	name     string
	restore  func(context.Context) error
	pauseMax time.Duration

	err   error // of the last attempt
	pause time.Duration
	next  time.Time
}

// try calls restore if an attempt is due. Otherwise it returns the last result. A slow attempt extends the pause,
// because it may have copied the entire database.
func (s *repairSource) try(ctx context.Context) error {
	if begun := time.Now(); !begun.Before(s.next) {
		s.err = s.restore(ctx)
		s.pause = min(max(2*s.pause, retryMin), s.pauseMax)
		s.next = time.Now().Add(s.pause + time.Since(begun))
	}
	return s.err
}

func (s *repairSource) failure() string { return "from " + s.name + ": " + withoutRemedy(s.err) }

// localSources returns the sources on the own disk, the last checkpoint first. Each gives the exact state.
func (c *Cluster) localSources() []*repairSource {
	return []*repairSource{
		{name: "the last checkpoint", restore: c.verifyCheckpoint, pauseMax: retryDiskMax},
		{name: "the spare copy", restore: c.restoreFromSpare, pauseMax: retryDiskMax},
		{name: "the log", restore: c.restoreFromLog, pauseMax: retryDiskMax},
	}
}

// openWithoutMetadata opens what the sources need.
func (c *Cluster) openWithoutMetadata(ctx context.Context) (err error) {
	if err := c.enter(ctx); err != nil {
		return err
	}
	if c.metaDir, err = c.Dir.Sub(datadir.Meta); err != nil {
		return err
	}
	return c.openLogDir()
}

// verifyCheckpoint returns nil if the database can stay. The fault may have been in memory or in pages after the
// checkpoint, or a repair was interrupted just before its end.
func (c *Cluster) verifyCheckpoint(ctx context.Context) error {
	return c.withCheckpoint(ctx, func(db *meta.DB) error {
		err := c.replayInto(db)
		if users, _ := db.Accounts(); len(users) > 0 && errors.Is(err, raft.ErrDamaged) {
			return nil // the node can serve pulls with a halted log
		}
		return err
	})
}

// withCheckpoint opens and verifies the database, and calls use.
func (c *Cluster) withCheckpoint(ctx context.Context, use func(*meta.DB) error) (err error) {
	db, err := meta.OpenDB(meta.DBConfig{Dir: c.metaDir})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := db.VerifyDisk(ctx); err != nil {
		return err
	}
	return use(db)
}

func (c *Cluster) restoreFromSpare(ctx context.Context) error {
	f, err := spare.Open(c.Dir.Join(datadir.Spare))
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // only read
	return meta.Rebuild(ctx, c.metaDir, f, func(db *meta.DB) error {
		_, position := db.Durable()
		if err := raft.Continues(c.logConfig(), position); err != nil { // a replay would discard such a log
			return err
		}
		return c.replayInto(db)
	})
}

func (c *Cluster) restoreFromLog(ctx context.Context) error {
	err := meta.Rebuild(ctx, c.metaDir, nil, c.replayInto)
	if errors.Is(err, raft.ErrBehind) {
		return errLogTruncated
	}
	if errors.Is(err, errStateLost) {
		return errors.New("it lacks the last entries")
	}
	return err
}

func (c *Cluster) replayInto(db *meta.DB) error {
	index, _ := db.Durable()
	if err := c.checkStateKept(index); err != nil {
		return err
	}
	_, err := raft.Replay(c.logConfig(), stateMachine{db})
	return err
}

// RepairMetadata repairs the metadata of a stopped node from its own disk, without any loss. Unlike a [Repair], it
// never pauses, and finally tries [meta.RebuildFromFile]. It returns false and no error if the metadata is intact.
func RepairMetadata(ctx context.Context, data string, log *slog.Logger) (repaired bool, err error) {
	err = withStopped(data, log, func(c *Cluster) error {
		repaired, err = c.repairStopped(ctx)
		return err
	})
	return repaired, err
}

func (c *Cluster) repairStopped(ctx context.Context) (repaired bool, err error) {
	missing := meta.DatabaseFile(c.Dir.Join(datadir.Meta)) == "" // withCheckpoint creates an empty one
	err = c.openWithoutMetadata(ctx)
	if missing && errors.Is(err, raft.ErrMismatch) { // there is no log
		return false, c.missingDatabaseError(false, []string{withoutRemedy(err)})
	}
	if err != nil {
		return false, err
	}
	sources := append(c.localSources(), &repairSource{name: "the database file", restore: func(ctx context.Context) error {
		return meta.RebuildFromFile(ctx, c.metaDir, c.replayInto)
	}})
	cause := c.withCheckpoint(ctx, func(db *meta.DB) error {
		index, _ := db.Durable()
		_, copied := spare.Find(c.Dir.Join(datadir.Spare))
		err := c.replayInto(db)
		if index >= max(1, copied) && !errors.Is(err, raft.ErrBehind) && !errors.Is(err, errStateLost) {
			sources = sources[:1] // the fault is in the log, and the other sources are older
		}
		missing = missing || index == 0 && errors.Is(err, raft.ErrBehind) // an earlier attempt has created this one
		return err
	})
	if marked := c.checkMarker(); cause == nil && marked != nil {
		return missing, c.finishRepair(ctx, marked, sources[0].name)
	}
	if cause == nil {
		return missing, nil // the log has filled the new database
	}
	if !salvageable(cause) {
		return false, cause
	}
	if missing {
		cause = errDatabaseMissing
	}
	err = c.restoreFromAny(ctx, cause, sources[1:])
	return err == nil, err
}

// restoreFromAny repairs the metadata from the first source that works.
func (c *Cluster) restoreFromAny(ctx context.Context, cause error, sources []*repairSource) error {
	var failures []string
	logUsable := true
	for _, s := range sources {
		if s.try(ctx) == nil {
			return c.finishRepair(ctx, cause, s.name)
		}
		failures = append(failures, s.failure())
		logUsable = logUsable && !errors.Is(s.err, errLogTruncated)
	}
	if errors.Is(cause, errDatabaseMissing) {
		return c.missingDatabaseError(logUsable, failures)
	}
	failures = append([]string{withoutRemedy(cause)}, failures...)
	return fmt.Errorf("%w, and is unchanged; %s\n%s", errNoExactRepair, c.lossRemedy(), strings.Join(failures, "\n"))
}

// missingDatabaseError returns the error of a failed repair without a database. It suggests a salvage only if that has
// a source: a spare copy, or a log with its first entries.
func (c *Cluster) missingDatabaseError(logUsable bool, failures []string) error {
	remedy := c.lossRemedy()
	if copied, _ := spare.Find(c.Dir.Join(datadir.Spare)); copied == "" && !logUsable && !c.inCluster() {
		remedy = "if you have moved or unmounted files of the data directory, put them back in place of the new ones. " +
			"Otherwise restore a backup into a new data directory with skerry restore"
	}
	return fmt.Errorf("%w, and %w; %s\n%s", errDatabaseMissing, errNoExactRepair, remedy, strings.Join(failures, "\n"))
}

var (
	errNoExactRepair   = errors.New("the metadata cannot be repaired from this disk without a loss")
	errDatabaseMissing = errors.New("the database in meta/ is missing or empty")
	errLogTruncated    = errors.New("its first entries were discarded")
)
