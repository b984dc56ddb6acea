package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/blobstore/durable"
)

// restoring marks a data directory that a restore has not completed. The file lists the directories that were there
// before the restore, such as a link to the disk of the blobs.
const restoring = "restoring"

// LostAndFound is the directory that some file systems have in their root. It does not count as content.
const LostAndFound = "lost+found"

// ErrNotEmpty is returned by [BeginRestore] for a directory with content that would be lost.
var ErrNotEmpty = errors.New("is not empty")

// A Restoration is a data directory that is being filled from a backup. The restore works in place, because the
// directory is often the root of a volume or a link, and its parent may not be writable.
type Restoration struct {
	*Dir
	created bool     // the directory did not exist
	kept    []string // the empty directories that it had
}

// CheckRestored returns an error if a restore into the data directory has begun and has not been completed.
func CheckRestored(path string) error {
	if _, err := os.Lstat(filepath.Join(path, restoring)); err != nil {
		return nil //nolint:nilerr // there is no mark, or Open reports the error
	}
	return fmt.Errorf("the restore into %s is not complete: wait until it ends, or repeat it with %s BACKUP",
		path, plain.Command("skerry", "restore", "--data", path))
}

// BeginRestore locks and marks a data directory for a restore. The directory must be absent, be empty, or have only the
// files of an interrupted restore, which BeginRestore removes. The caller must call Finish or Abandon.
func BeginRestore(path string) (*Restoration, error) {
	_, err := os.Stat(path)
	r := &Restoration{created: errors.Is(err, fs.ErrNotExist)}
	if err := (Mounts{}).Check(filepath.Join(path, Storage)); errors.Is(err, ErrNotMounted) {
		return nil, fmt.Errorf("nothing is restored into %s: %w", path, err)
	}
	if err := r.inspect(path); err != nil { // before Open creates the lock
		return nil, err
	}
	if r.Dir, err = Open(path); err != nil {
		return nil, err
	}
	err = r.inspect(path) // again, because a registry may have used the directory before it was locked
	if err == nil {
		err = r.clear()
	}
	if err != nil {
		return nil, errors.Join(NamedError(err), r.Close())
	}
	if err := r.Write(restoring, strings.Join(r.kept, "\n")); err != nil {
		return nil, errors.Join(err, r.Abandon())
	}
	return r, nil
}

// inspect finds the directories to keep. It returns an error if the data directory has anything that would be lost.
func (r *Restoration) inspect(path string) error {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read data directory: %w", err)
	}
	mark, err := os.ReadFile(filepath.Join(path, restoring))
	interrupted := err == nil
	before := strings.Fields(string(mark))
	r.kept = nil
	for _, e := range entries {
		name := e.Name()
		switch {
		case name == LostAndFound || name == lock || name == restoring+".tmp" || interrupted && name == restoring:
		case restored(name) && (interrupted && slices.Contains(before, name) || isEmptyDir(filepath.Join(path, name))):
			r.kept = append(r.kept, name)
		case !restored(name) || !interrupted:
			return fmt.Errorf("%s %w, it has %s: give a new or empty directory with --data", path, ErrNotEmpty, name)
		}
	}
	return nil
}

// restored reports whether a restore creates this name in a data directory.
func restored(name string) bool {
	names := []string{Meta, Raft, TLS, Storage, StorageLocation, storageDisk, nodeID, AdminPassword}
	return slices.Contains(names, strings.TrimSuffix(name, ".tmp"))
}

// isEmptyDir reports whether path leads to an empty directory.
func isEmptyDir(path string) bool {
	entries, err := os.ReadDir(path)
	return err == nil && (len(entries) == 0 || len(entries) == 1 && entries[0].Name() == LostAndFound)
}

// clear removes everything that a restore has created, except the mark and the lock.
func (r *Restoration) clear() error {
	err := r.each(func(path string, kept bool) error {
		if kept {
			return nil
		}
		return os.RemoveAll(path)
	})
	if err != nil {
		return fmt.Errorf("remove an incomplete restore: %w", err)
	}
	return durable.SyncDir(r.Path)
}

// each visits the names that a restore creates in the data directory. For a directory that was there before, it also
// visits the names in that directory.
func (r *Restoration) each(visit func(path string, kept bool) error) error {
	for _, dir := range append([]string{"."}, r.kept...) {
		entries, err := os.ReadDir(r.Join(dir))
		if err != nil {
			return err
		}
		for _, e := range entries {
			if e.Name() == LostAndFound || dir == "." && !restored(e.Name()) {
				continue
			}
			kept := dir == "." && slices.Contains(r.kept, e.Name())
			if err := visit(filepath.Join(r.Path, dir, e.Name()), kept); err != nil {
				return err
			}
		}
	}
	return nil
}

// Finish removes the mark, so that a registry can start, and unlocks the directory. The caller must have synced all
// files. If root restores into the directory of another user, Finish gives the files to that user.
func (r *Restoration) Finish() error {
	err := r.Check()
	if err == nil {
		err = AcceptDisk(r.Path) // or a backup that lacks most blobs would look like a missing disk
	}
	if err == nil {
		err = r.giveToOwner()
	}
	if err == nil {
		err = durable.SyncDir(r.Path)
	}
	if err == nil { // a crash before this line leaves a directory that only another restore accepts
		err = os.Remove(r.Join(restoring))
	}
	if err == nil {
		err = durable.SyncDir(r.Path)
	}
	if err = errors.Join(NamedError(err), r.Close()); err != nil {
		return fmt.Errorf("complete the restore: %w", err)
	}
	return nil
}

// giveToOwner gives the restored files to the owner of the directory, because the registry runs as that user.
func (r *Restoration) giveToOwner() error {
	info, err := os.Stat(r.Path)
	if err != nil {
		return err
	}
	owner := ownerOf(r.Path, info)
	if os.Geteuid() != 0 || owner.UID == 0 || owner.UID == nobody {
		return nil
	}
	err = r.each(func(path string, kept bool) error {
		if kept {
			return os.Chown(path, owner.UID, owner.GID)
		}
		return filepath.WalkDir(path, func(path string, _ fs.DirEntry, err error) error {
			return errors.Join(err, os.Lchown(path, owner.UID, owner.GID))
		})
	})
	return errors.Join(err, os.Lchown(r.Join(lock), owner.UID, owner.GID))
}

// Abandon leaves the directory as it was before the restore, and unlocks it.
func (r *Restoration) Abandon() error {
	err := r.clear()
	for _, name := range []string{restoring + ".tmp", restoring, lock} {
		if err == nil {
			err = os.RemoveAll(r.Join(name))
		}
	}
	if err == nil && r.created && r.Check() == nil {
		err = os.Remove(r.Origin)
	}
	return errors.Join(NamedError(err), r.Close())
}
