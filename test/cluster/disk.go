//go:build cluster

package cluster

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A disk is a separate file system for one node. It can fill up or hang without affecting the other nodes.
type disk struct {
	t     testing.TB
	dir   string
	image string // the file behind the loop device; "" after discard
}

// diskSize is the nominal size of a disk. The image is sparse, so only written data takes space.
const diskSize = "16G"

// newDisk creates and mounts a disk. It is discarded when the test ends.
func newDisk(t testing.TB) *disk {
	t.Helper()
	d := &disk{t, t.TempDir(), filepath.Join(t.TempDir(), "image")}
	d.run("truncate", "-s", diskSize, d.image)
	d.run("mkfs.ext4", "-q", "-m", "0", "-O", "^has_journal", "-E", "lazy_itable_init=1", d.image)
	d.run("mount", "-o", "loop", d.image, d.dir)
	t.Cleanup(d.discard)
	return d
}

// discard unmounts and deletes the disk. No process may still be using it.
func (d *disk) discard() {
	if d.image == "" {
		return
	}
	d.run("umount", "--lazy", d.dir)
	// Truncate the image first, because namespaces that were created meanwhile keep it mounted until their nodes end.
	if err := errors.Join(os.Truncate(d.image, 0), os.Remove(d.image)); err != nil {
		d.t.Error(err)
	}
	d.image = ""
}

func (d *disk) run(name string, args ...string) {
	d.t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		d.t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}

// fill takes all free space with one file. free deletes that file.
func (d *disk) fill() {
	_ = exec.Command("fallocate", "-l", diskSize, d.fillerPath()).Run() // fails when the disk is full, but keeps the space
}

func (d *disk) free() {
	if err := os.Remove(d.fillerPath()); err != nil {
		d.t.Fatal(err)
	}
}

func (d *disk) fillerPath() string { return filepath.Join(d.dir, "hog") }

// hang blocks all writes until resume is called. Reads still work.
func (d *disk) hang()   { d.run("fsfreeze", "-f", d.dir) }
func (d *disk) resume() { d.run("fsfreeze", "-u", d.dir) }
