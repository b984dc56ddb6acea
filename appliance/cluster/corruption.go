package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/cluster/spare"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
	"skerry.dev/skerry/test/crash/point"
)

// A node with corrupt metadata writes a marker and closes. It then opens without its metadata, repairs it (repair.go),
// removes the marker, and opens as usual (ADR 104).

var (
	// errCorrupt is the response of such a node to its peers.
	errCorrupt = errors.New("corrupt metadata")
	// errLogRestart is the cause of a reopening for a halted log that can start again.
	errLogRestart = errors.New("the metadata log can start again")
)

func corruptSentinel() peer.Sentinel { return peer.Sentinel{Code: "metadata-corrupt", Err: errCorrupt} }

// NeedsRepair reports whether an error of a node calls for a [Repair].
func NeedsRepair(err error) bool {
	return errors.Is(err, meta.ErrDamaged) || errors.Is(err, meta.ErrUnreadable) ||
		errors.Is(err, raft.ErrBehind) || errors.Is(err, raft.ErrDamaged) || errors.Is(err, errMemberStateLost)
}

// ReopenCause returns why the node must close and open again, or nil. It reads only memory.
func (c *Cluster) ReopenCause() error {
	if c.unused.givenUp.Load() {
		return ErrGivenUp
	}
	if err := c.db.Integrity().Corrupt; err != nil {
		return err
	}
	if c.restartLog.Load() {
		return errLogRestart
	}
	return nil
}

// corruptionLoop returns an error as soon as the database is known to be corrupt.
func (c *Cluster) corruptionLoop(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-c.db.Corrupted():
	}
	err := c.db.Integrity().Corrupt
	if err == nil {
		return nil
	}
	c.markCorrupt(ctx, err)
	return errors.Join(err, c.Node.Close()) // now, so that the peers elect a leader while the requests drain
}

// withCorruption scans the database if err may come from a corrupt record, and adds the result to err.
func (c *Cluster) withCorruption(ctx context.Context, err error) error {
	if errors.Is(err, meta.ErrDamaged) || errors.Is(err, meta.ErrCorrupt) {
		return errors.Join(err, c.db.Verify(ctx))
	}
	return err
}

// markCorrupt keeps later starts from serving the database, which they might do before their first scan has ended.
func (c *Cluster) markCorrupt(ctx context.Context, cause error) {
	if c.checkMarker() != nil {
		return
	}
	if err := c.Dir.Write(datadir.Corrupt, withoutRemedy(cause)+"\n"); err != nil {
		c.Log.WarnContext(ctx, "cannot mark the metadata for repair", "err", err)
	}
	point.At("repair.marked")
}

// checkMarker returns [meta.ErrDamaged] if a repair is unfinished.
func (c *Cluster) checkMarker() error {
	if _, err := os.Stat(c.Dir.Join(datadir.Corrupt)); err != nil {
		return nil //nolint:nilerr // there is no marker, or opening the database reports the error
	}
	b, _ := os.ReadFile(c.Dir.Join(datadir.Corrupt)) // only for the message
	cause := strings.TrimPrefix(strings.TrimSpace(string(b)), meta.ErrDamaged.Error()+": ")
	return fmt.Errorf("%w: %s; start the registry to repair it, or run skerry check --repair", meta.ErrDamaged, cause)
}

// withoutRemedy returns the problem in err without its remedy, which follows a semicolon.
func withoutRemedy(err error) string {
	text, _, _ := strings.Cut(datadir.Named(err.Error()), "\n")
	text, _, _ = strings.Cut(text, "; ")
	return fmt.Sprintf("%.300s", strings.TrimPrefix(text, "open metadata: "))
}

// corruptionIn returns the message of a peer that has refused a request because its metadata is corrupt, or "".
func corruptionIn(err error) string {
	remote, ok := errors.AsType[*peer.RemoteError](err)
	if !ok || !errors.Is(err, errCorrupt) {
		return ""
	}
	return strings.TrimPrefix(remote.Message, errCorrupt.Error()+": ")
}

// CorruptPeers returns the messages of the other nodes that run without their metadata, as of the last poll.
func (c *Cluster) CorruptPeers() (messages []string) {
	for _, n := range c.Others() {
		if seen, _ := c.LastStatus(n.ID); seen.cause != nil && seen.cause.corruption != "" {
			messages = append(messages, seen.cause.corruption)
		}
	}
	return messages
}

// DatabaseLost describes the problem that [Cluster.DatabaseUnlinked] finds, with its remedy.
const DatabaseLost = "the database file is missing; run skerry backup create now, then restart the node to repair it"

// DatabaseUnlinked reports whether the open database has lost its file. A scan cannot see that, because it reads
// through the descriptor.
func (c *Cluster) DatabaseUnlinked() bool {
	files, err := os.ReadDir(c.metaDir)
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	return !slices.ContainsFunc(files, func(f os.DirEntry) bool { return strings.HasSuffix(f.Name(), ".db") })
}

// openDB opens the metadata, unless it needs a repair.
func (c *Cluster) openDB() (err error) {
	if err := c.checkMarker(); err != nil {
		return err
	}
	if meta.DatabaseFile(c.Dir.Join(datadir.Meta)) == "" { // an empty database would be in the operator's way
		if err := c.checkStateKept(0); err != nil {
			return err
		}
	}
	if c.metaDir, err = c.Dir.Sub(datadir.Meta); err != nil {
		return err
	}
	if c.db, err = meta.OpenDB(meta.DBConfig{Dir: c.metaDir, Log: c.Log}); err != nil {
		return err
	}
	index, _ := c.db.Durable()
	if err := c.checkStateKept(index); err != nil {
		return err
	}
	c.savedPosition = c.readPosition()
	c.repaired = c.readRepair().Repair
	if !c.Offline && !c.Dir.ReadOnly() {
		c.spare = spare.NewKeeper(spare.Config{
			Dir: c.Dir.Join(datadir.Spare), DB: c.db, Log: c.Log, SmallBytes: spare.SmallBytes, Disk: c.diskForSpare,
			Single: func() bool { return len(c.Others()) == 0 }, Activity: c.Activity.Next,
		})
	}
	return nil
}

// diskForSpare measures the disk of the data directory.
func (c *Cluster) diskForSpare() (spare.Disk, error) {
	if c.Opened.Load() { // until then, the storage may still change
		if usage, err := c.Usage(); err == nil && usage.ByQuota {
			return spare.Disk{Size: usage.Total}, nil
		}
	}
	return spare.Measure(c.Dir.Path, c.Settings.DiskHigh)
}

// spareLoop maintains the spare copy until ctx ends.
func (c *Cluster) spareLoop(ctx context.Context) error {
	if c.spare != nil {
		c.spare.Run(ctx, c.Node)
	}
	return nil
}
