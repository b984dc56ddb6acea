//go:build system

package node_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// smallDisk mounts a small file system of its own for a data directory.
func smallDisk(t *testing.T, size string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), smallDiskName)
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Fatalf("mount a small tmpfs (this test needs to be root): %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	return filepath.Join(dir, "data")
}

// fillDisk makes a file that takes all free bytes of the disk. That takes time, so a running node can see a lower
// pressure first. If the node releases its reserve meanwhile, that space stays free.
func fillDisk(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	at, free := int64(0), freeBytes(t, path)
	for size := int64(mib); size > 0; size /= 4 {
		for at+size <= free && syscall.Fallocate(int(f.Fd()), 0, at, size) == nil {
			at += size
		}
	}
}
