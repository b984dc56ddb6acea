package durable

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyKnownFileSystemsAreSyncedAsAWhole(t *testing.T) {
	for _, c := range []struct {
		fileSystem uint32
		release    string
		want       bool
	}{
		{unix.EXT4_SUPER_MAGIC, "5.8.0", true},
		{unix.XFS_SUPER_MAGIC, "5.14.0-427.el9.x86_64", true},
		{unix.BTRFS_SUPER_MAGIC, "6.1-rc1", true},
		{unix.EXT4_SUPER_MAGIC, "5.7.19", false},
		{unix.XFS_SUPER_MAGIC, "4.18.0-553.el8", false},
		{unix.EXT4_SUPER_MAGIC, "unknown", false},
		{unix.FUSE_SUPER_MAGIC, "6.1.0", false},
		{unix.NFS_SUPER_MAGIC, "6.1.0", false},
	} {
		if got := syncfsIsSafe(c.fileSystem, c.release); got != c.want {
			t.Errorf("file system %#x on Linux %s: got %t", c.fileSystem, c.release, got)
		}
	}
}

func TestABatchReportsTheFailedSyncOfOneFile(t *testing.T) {
	r, w, err := os.Pipe() // a pipe cannot be synced
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	b := NewBatch(r)
	b.AddFile(w)
	if err := b.Wait(); !errors.Is(err, unix.EINVAL) {
		t.Errorf("got %v, want the error of the sync", err)
	}
}
