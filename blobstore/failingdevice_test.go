//go:build system

package blobstore_test

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
)

// failingDevice mounts ext4 on a thin device. While failing runs its argument, the device fails writes to new blocks.
func failingDevice(t *testing.T) (dir string, failing func(func())) {
	t.Helper()
	pool, dir := mount(t, "size=32m"), t.TempDir()
	const script = `truncate -s 64M "$0" && /usr/sbin/mkfs.ext4 -q -b 4096 -O ^has_journal "$0" && mount -o loop "$0" "$1"`
	if out, err := exec.Command("sh", "-c", script, filepath.Join(pool, "image"), dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir, func(do func()) {
		filler := filepath.Join(pool, "filler")
		if err := os.WriteFile(filler, make([]byte, 32<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("fill the pool: %v", err)
		}
		do()
		if err := os.Remove(filler); err != nil {
			t.Fatal(err)
		}
	}
}

// The device works again at the commit, and the page cache still has the right bytes (I1).
func TestBytesThatTheDeviceHasLostAreNeverCommitted(t *testing.T) {
	for name, restart := range map[string]bool{"same process": false, "after a restart": true} {
		t.Run(name, func(t *testing.T) {
			dir, failing := failingDevice(t)
			cfg, content := blobstore.Config{Dir: dir, Reserve: -1}, bytes.Repeat([]byte("data"), 1<<20)
			u, err := openWith(t, cfg).Create("r", "", int64(len(content)))
			if err != nil {
				t.Fatal(err)
			}
			failing(func() {
				if n, err := u.Write(content); err == nil || n != len(content) {
					t.Errorf("write: %d bytes, %v", n, err)
				}
			})
			// Another sync takes the error of the last piece, so that a file that is opened later gets none.
			_ = exec.Command("find", dir, "-type", "f", "-exec", "sync", "{}", "+").Run()

			if restart {
				if u, err = openWith(t, cfg).Resume("r", u.ID()); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := u.Commit(t.Context(), digest.FromBytes(content)); err == nil {
				t.Error("the commit has succeeded")
			}
		})
	}
}
