package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"skerry.dev/skerry/blobstore/durable"
)

// settingAside is the directory of [Dir.SetAside] until it is complete.
const settingAside = "unused.part"

// registryFiles returns what belongs to one registry, in the order in which it is set aside. Raft is first, because no
// release starts without it. NeverUsed is last, because the check of the setting join needs it until then.
func registryFiles() []string {
	return []string{
		Raft, Meta, Spare, TLS, NodeKey, NodeKeys, AdminPassword, Logins, Members, Addresses, Conditions, Missing, Scrub,
		StorageLocation, "backups", Position, nodeID, NeverUsed,
	}
}

// CanSetAside reports whether [Dir.SetAside] can move the registry. It cannot move a link's target or a mount point.
func (d *Dir) CanSetAside() bool {
	return !slices.ContainsFunc([]string{Raft, Meta, Spare, TLS}, func(name string) bool {
		return d.has(name) && !plainSubdir(d.Join(name))
	})
}

// SetAside moves a closed registry without blobs into a new subdirectory, and returns the name of that. The next start
// creates a new node. Unknown files stay, because the settings may name them.
//
// A crash before the first move leaves the registry as it was. After a later one, [Dir.Renew] moves the rest.
func (d *Dir) SetAside() (name string, err error) {
	if err := d.moveRegistry(); err != nil {
		return "", fmt.Errorf("set the unused registry aside: %w", NamedError(err))
	}
	name = "unused-" + time.Now().UTC().Format("20060102T150405.000Z")
	return name, NamedError(durable.Rename(d.Join(settingAside), d.Join(name)))
}

func (d *Dir) moveRegistry() error {
	if !d.has(NeverUsed) { // it was moved last, so any registry here is a later one
		return nil
	}
	if err := d.Mkdir(settingAside); err != nil {
		return err
	}
	target := d.Join(settingAside)
	for _, name := range registryFiles() {
		if d.has(filepath.Join(settingAside, name)) { // never overwrite what was moved before a crash
			continue
		}
		err := os.Rename(d.Join(name), filepath.Join(target, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if err := errors.Join(durable.SyncDir(target), durable.SyncDir(d.Path)); err != nil {
			return err
		}
	}
	return nil
}

// resumeSetAside completes an interrupted SetAside. If nothing was moved yet, the node must decide again, because an
// older release may have used the registry meanwhile.
func (d *Dir) resumeSetAside() error {
	if !d.has(settingAside) {
		return nil
	}
	if isEmptyDir(d.Join(settingAside)) {
		return durable.Remove(d.Join(settingAside))
	}
	_, err := d.SetAside()
	return err
}
