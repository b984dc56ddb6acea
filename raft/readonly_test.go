//go:build system

package raft_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"skerry.dev/skerry/raft"
)

// run runs a program that is to succeed.
func run(tb testing.TB, name string, args ...string) {
	tb.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		tb.Fatalf("%s %v: %v: %s", name, args, err, out)
	}
}

// A failing disk has a file system that turns read-only, as ext4 does after an error. Files that are open for writing
// are not spared.
type failingDisk struct {
	tb         testing.TB
	dir, image string
}

func newFailingDisk(tb testing.TB, dir string) failingDisk {
	tb.Helper()
	d := failingDisk{tb, dir, filepath.Join(tb.TempDir(), "image")}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		tb.Fatal(err)
	}
	run(tb, "truncate", "-s", "64M", d.image)
	run(tb, "mkfs.ext4", "-q", d.image)
	d.mount()
	tb.Cleanup(func() { run(tb, "umount", "-l", dir) })
	return d
}

func (d failingDisk) mount() { run(d.tb, "mount", "-o", "loop,errors=remount-ro", d.image, d.dir) }
func (d failingDisk) fail()  { run(d.tb, "mount", "-o", "remount,abort", d.dir) }

// mend makes the disk writable. No file on it may be open. If another process has the file system in its mount
// namespace, a new mount is still read-only, so mend tries again.
func (d failingDisk) mend() {
	eventually(d.tb, "the disk can be written", func() bool {
		if errors.Is(syscall.Unmount(d.dir, 0), syscall.EBUSY) {
			return false // a child process of another test has copies of our descriptors until its exec
		}
		d.mount()
		return os.WriteFile(filepath.Join(d.dir, "probe"), nil, 0o600) == nil
	})
}

func TestADiskThatTurnsReadOnlyEndsNothing(t *testing.T) {
	h := newHome(t)
	disk := newFailingDisk(t, h.cfg.Dir)
	n, l := h.ready(t)
	propose(t, n, "before")
	disk.fail()
	for range 3 {
		if _, err := n.Propose(soon(t), []byte("lost")); !errors.Is(err, raft.ErrFull) {
			t.Errorf("propose: %v, want ErrFull", err)
		}
	}
	eventually(t, "it does not lead", func() bool { return !n.Status().Leading })
	if err := n.ReadIndex(soon(t)); err != nil {
		t.Errorf("read: %v", err)
	}
	if !l.has("before") {
		t.Error("it forgot something")
	}
	_ = n.Close() // it cannot write down where it stands

	disk.mend()
	n, l = h.ready(t)
	propose(t, n, "after")
	if !l.has("before") {
		t.Error("something is lost")
	}
}

// The others go on without a leader whose disk has turned read-only, and it is one of them again when that is mended.
func TestOthersGoOnWithoutAReadOnlyDisk(t *testing.T) {
	var disk failingDisk
	mesh := newMesh()
	members := mesh.three(t, func(c *raft.Config) {
		if c.NodeID == "n1.d1" {
			disk = newFailingDisk(t, c.Dir)
		}
	})
	propose(t, members[0].node, "before")
	disk.fail()
	_, _ = members[0].node.Propose(soon(t), []byte("perhaps"))
	eventually(t, "another one leads", func() bool {
		return members[1].node.Status().Leading || members[2].node.Status().Leading
	})
	proposeTo(t, members[1:], "without it")
	if _, err := members[0].node.Propose(soon(t), []byte("lost")); !errors.Is(err, raft.ErrFull) {
		t.Errorf("propose: %v, want ErrFull", err)
	}
	_ = members[0].node.Close() // it cannot write down where it stands
	disk.mend()
	members[0].restart(t)
	mesh.moved(members[0])
	proposeTo(t, members, "with it again")
	eventually(t, "it has all", func() bool {
		return members[0].ledger.has("before") && members[0].ledger.has("without it")
	})
}
