package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
	"skerry.dev/skerry/test/crash/point"
)

// A salvage replaces files in several directories. The file salvaging keeps the node from starting meanwhile, and each
// step can be repeated. At the end, that file becomes the saved report.

// reportName is the file with the report, in [SalvageReport.Original].
const reportName = "report.json"

// checkSalvageFinished returns an error if a salvage was interrupted.
func (c *Cluster) checkSalvageFinished() error {
	if _, err := os.Stat(c.Dir.Join(datadir.Salvaging)); err != nil {
		return nil //nolint:nilerr // there is no marker, or the next file reports the error
	}
	return fmt.Errorf("the salvage of %s was interrupted; finish it with skerry check --repair --salvage", c.Dir.Origin)
}

// markSalvage chooses a new name for the replaced files, and writes the marker.
func (c *Cluster) markSalvage(report SalvageReport) error {
	report.Original = "original-" + c.Clock.Wall().UTC().Format("20060102T150405.000Z")
	b, err := json.MarshalIndent(report, "", "  ")
	if err != nil {
		return err
	}
	return c.Dir.Write(datadir.Salvaging, string(b)+"\n")
}

// installSalvage moves the old state aside, and begins a new log with the snapshot.
func (c *Cluster) installSalvage(ctx context.Context) (*SalvageReport, error) {
	report := new(SalvageReport)
	b, err := os.ReadFile(c.Dir.Join(datadir.Salvaging))
	if err == nil {
		err = json.Unmarshal(b, report)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", c.Dir.Join(datadir.Salvaging), err)
	}
	snapshot, err := os.Open(filepath.Join(c.metaDir, salvagedName))
	if err != nil {
		return nil, err
	}
	defer func() { _ = snapshot.Close() }() // only read
	if err := c.keepOriginal(report.Original); err != nil {
		return nil, fmt.Errorf("keep the original files: %w", err)
	}
	err = meta.Rebuild(ctx, c.metaDir, snapshot, func(db *meta.DB) error {
		return Refound(c.Dir, db, report.Index, raft.PositionAt(report.Index), c.Log)
	})
	if err != nil {
		return nil, salvageError(report.Source, err)
	}
	point.At("salvage.installed")
	saved := filepath.Join(c.Dir.Join(report.Original), reportName)
	if err := durable.Rename(c.Dir.Join(datadir.Salvaging), saved); err != nil {
		return nil, err
	}
	if err := durable.SyncDir(c.Dir.Path); err != nil {
		return nil, err
	}
	return report, os.Remove(snapshot.Name())
}

// keepOriginal moves the state and the identity of the node into subdirectories with this name. Each directory gets
// its own, because it may be a mount point.
func (c *Cluster) keepOriginal(name string) error {
	for _, dir := range []string{datadir.Meta, datadir.Raft, datadir.Spare} {
		if err := moveAside(c.Dir.Join(dir), name, func(file string) bool { return file != salvagedName }); err != nil {
			return err
		}
	}
	identity := []string{
		filepath.Base(c.Dir.NodeIDFile()), datadir.Member, datadir.Members, datadir.Addresses, datadir.Position,
		datadir.Corrupt, datadir.Removed,
	}
	return moveAside(c.Dir.Path, name, func(file string) bool { return slices.Contains(identity, file) })
}

// moveAside moves the selected files of dir into its subdirectory name. If that is complete already, the files come
// from a later step of an interrupted salvage, and are removed.
func moveAside(dir, name string, selected func(file string) bool) error {
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	complete := slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == name })
	partial := filepath.Join(dir, name+".partial")
	if err := durable.MkdirAll(partial, 0o700); err != nil {
		return err
	}
	for _, f := range files {
		if f.IsDir() || !selected(f.Name()) {
			continue
		}
		if err := durable.Rename(filepath.Join(dir, f.Name()), filepath.Join(partial, f.Name())); err != nil {
			return err
		}
		point.At("salvage.moved")
	}
	if complete {
		return errors.Join(os.RemoveAll(partial), durable.SyncDir(dir))
	}
	return durable.Rename(partial, filepath.Join(dir, name))
}

// Refound makes db, which is at this index and position, the beginning of a new cluster with one node. The data
// directory must have no ID and no log, and db must have no nodes.
func Refound(dir *datadir.Dir, db *meta.DB, index uint64, position []byte, log *slog.Logger) error {
	host, err := os.Hostname()
	if err != nil {
		host = "restored"
	}
	id, err := dir.NodeID(host)
	if err != nil {
		return err
	}
	logDir, err := dir.Sub(datadir.Raft)
	if err != nil {
		return err
	}
	// Indexes are the resource versions of objects, and clients remember versions that are newer than db. The random part
	// keeps two restores of one backup apart.
	skip := history.RestoreSkip + uint64(rand.Uint32()) //nolint:gosec // not a secret
	position, err = raft.Seed(raft.SeedConfig{Dir: logDir, NodeID: id, Log: log, Skip: skip}, position)
	if err != nil {
		return err
	}
	return db.Checkpoint(index+skip, position)
}
