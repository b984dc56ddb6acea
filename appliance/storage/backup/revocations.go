package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/storage/revocations"
	"skerry.dev/skerry/appliance/wait"
)

// A file of revocations has a random name, so that nodes with one directory need no lock, and overwrite nothing.
const (
	revocationsPrefix = "revocations-"
	revocationsSuffix = ".json"
)

const (
	// recordEvery is the longest pause between a revocation and its file, and recordAgain the pause after a failure.
	recordEvery = 5 * time.Second
	recordAgain = 30 * time.Second
	// recordWait is how long a node that stops waits for the backup disk.
	recordWait = 3 * time.Second
)

var errNoRevocations = errors.New("the backup directory has no file of revocations that is as new as this snapshot")

// revocationFiles returns the files of revocations by their names. unreadable has the errors of the other such files.
func (d *Dir) revocationFiles() (files map[string]revocations.File, unreadable map[string]error, err error) {
	entries, err := d.entries(".")
	if err != nil {
		return nil, nil, err
	}

	files, unreadable = map[string]revocations.File{}, map[string]error{}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), revocationsPrefix) || !strings.HasSuffix(e.Name(), revocationsSuffix) {
			continue
		}
		if f, err := d.readRevocations(e.Name()); err != nil {
			unreadable[e.Name()] = err
		} else {
			files[e.Name()] = f
		}
	}
	return files, unreadable, nil
}

func (d *Dir) readRevocations(name string) (f revocations.File, err error) {
	r, err := d.root.Open(name)
	if err != nil {
		return f, err
	}
	defer r.Close()

	text, err := io.ReadAll(io.LimitReader(r, tailBytesMax))
	if err == nil && json.Unmarshal(text, &f) != nil {
		err = revocations.ErrUnreadable
	}
	return f, err
}

// precedes reports whether the state in a file has developed from the snapshot.
func (p Point) precedes(f revocations.File) bool { return f.Follows(p.info.History, p.info.Index) }

// revocationsAfter returns the newest file of each history that was written after a snapshot, the oldest first. At
// least one has developed from the snapshot. Otherwise the error says why there is none.
func (d *Dir) revocationsAfter(p Point) (newest []revocations.File, err error) {
	files, unreadable, err := d.revocationFiles()
	if err != nil {
		return nil, err
	}

	all := slices.Collect(maps.Values(files))
	for _, f := range all {
		replaced := slices.ContainsFunc(all, func(other revocations.File) bool { return other.Replaces(f) })
		ofLaterBranch := len(f.RestoredFrom) > 0 && !f.Written.Before(p.Created.Truncate(time.Second)) &&
			f.History.Last().ID != p.info.History.Last().ID
		if !replaced && (p.precedes(f) || ofLaterBranch) {
			newest = append(newest, f)
		}
	}
	slices.SortFunc(newest, func(a, b revocations.File) int {
		return cmp.Or(a.Written.Compare(b.Written), cmp.Compare(a.History.Index, b.History.Index))
	})
	if slices.ContainsFunc(newest, p.precedes) {
		return newest, nil
	}

	for name, err := range unreadable {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return nil, errNoRevocations
}

// storeRevocations adds a file, and removes those that it replaces. It needs no lock.
func (d *Dir) storeRevocations(f revocations.File) error {
	files, unreadable, err := d.revocationFiles()
	if err != nil {
		return err
	}
	var outdated []string
	for name, other := range files {
		if other.Replaces(f) { // this node is behind
			return nil
		}
		if f.Follows(other.History, other.History.Index) {
			outdated = append(outdated, name)
		}
	}
	for name, err := range unreadable {
		if errors.Is(err, revocations.ErrUnreadable) {
			outdated = append(outdated, name)
		}
	}

	if err := d.publishRevocations(f); err != nil {
		return err
	}

	// A crash here leaves the outdated files. A restore ignores them, and the next call removes them.
	for _, name := range outdated {
		if err := d.remove(name); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dir) publishRevocations(f revocations.File) error {
	text, err := json.Marshal(f)
	if err != nil {
		return err
	}
	if err := d.mkdir(dirIncoming); err != nil {
		return err
	}

	name := revocationsPrefix + strings.ToLower(rand.Text()[:12]) + revocationsSuffix
	temp := path.Join(dirIncoming, name)
	if _, err := d.create(temp, bytes.NewReader(text)); err != nil {
		return errors.Join(err, d.remove(temp))
	}
	if err := d.rename(temp, name); err != nil {
		return errors.Join(err, d.remove(temp))
	}
	return d.sync(".")
}

// revocations returns the file for the present state of the registry.
func (s Source) revocations() (revocations.File, error) {
	past, err := s.Cluster.History.Read()
	if err != nil {
		return revocations.File{}, err
	}
	return revocations.NewFile(s.Meta.DB, past, s.Cluster.Clock.Now().UTC().Truncate(time.Second))
}

// RecordRevocations keeps the file of revocations in backup-dir current, until ctx ends. It also works during a backup.
func (k *Keeper) RecordRevocations(ctx context.Context) error {
	stopped := make(chan struct{})
	go func() { // outlives the node if the backup disk hangs
		defer close(stopped)
		k.recordUntilStop(ctx)
	}()

	<-ctx.Done()
	select {
	case <-stopped:
	case <-time.After(recordWait):
	}
	return nil
}

func (k *Keeper) recordUntilStop(ctx context.Context) {
	var recorded string
	failing := false
	for pacer := wait.NewPacer(recordEvery, k.cfg.Meta.Changed); pacer.Next(ctx, !failing); {
		err := k.recordChange(&recorded)
		if err != nil && !failing {
			k.cfg.Log.WarnContext(ctx, "cannot record revocations in the backup directory", "err", err)
		}
		if failing = err != nil; failing {
			wait.For(ctx, recordAgain)
		}
	}

	_ = k.recordChange(&recorded) // a restore often follows the stop; it prints the time of the file
}

// recordChange writes the file if the directory or the revocations differ from recorded, and then updates recorded.
func (k *Keeper) recordChange(recorded *string) error {
	dir := k.cfg.Live.Now().Backup.Dir
	if dir == "" {
		return nil
	}
	version, err := revocations.Version(k.cfg.Meta.DB)
	if err != nil || dir+"\n"+version == *recorded {
		return err
	}

	f, err := k.cfg.revocations()
	if err == nil {
		err = recordIn(dir, f)
	}
	if err == nil {
		*recorded = dir + "\n" + version
	}
	return err
}

// recordIn stores a file in a directory outside of a backup.
func recordIn(dir string, f revocations.File) error {
	d, err := OpenDir(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.expected.Check(d.path); errors.Is(err, datadir.ErrNotMounted) {
		return err
	}

	snapshots, err := d.snapshots()
	if err != nil {
		return explain(d.path, err)
	}
	needed := slices.ContainsFunc(snapshots, func(p Point) bool { return p.precedes(f) })
	if len(snapshots) > 0 && !needed { // the directory of another registry
		return nil
	}
	return explain(d.path, d.storeRevocations(f))
}
