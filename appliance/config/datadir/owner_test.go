//go:build system

package datadir_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"skerry.dev/skerry/appliance/config/datadir"
)

// Root must not write into the data of the user who runs the registry: that user could not read it.
func TestRootLeavesTheDataOfOthersAlone(t *testing.T) {
	dir := t.TempDir()
	id := filepath.Join(dir, "node-id")
	if err := datadir.CheckOwner(dir); err != nil {
		t.Errorf("an empty directory of root: %v", err)
	}
	if err := os.WriteFile(id, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		uid  int
		want string // "" is no error
	}{
		{0, ""}, {65532, "sudo -u '#65532' skerry serve --data " + dir}, {65534, ""}, // not in this user namespace
	} {
		if err := os.Chown(id, c.uid, c.uid); err != nil {
			t.Fatalf("this test needs to be root: %v", err)
		}
		err := datadir.CheckOwner(dir)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("data of user %d: %v", c.uid, err)
		}
	}
}

// What root left in the data directory is found by the user who runs the registry.
func TestFilesOfRootAreFound(t *testing.T) {
	dir := t.TempDir()
	for path := dir; path != os.TempDir(); path = filepath.Dir(path) {
		if err := os.Chmod(path, 0o755); err != nil {
			t.Fatal(err)
		}
	}

	// The inodes are in another order than the names, and the good files fill more than one batch.
	bad := []string{dir + "/a", dir + "/b", dir + "/closed", dir + "/z"}
	err := errors.Join(os.WriteFile(bad[3], nil, 0o600), os.Mkdir(bad[2], 0o700), os.WriteFile(bad[1], nil, 0o600),
		os.WriteFile(bad[0], nil, 0o600), os.WriteFile(dir+"/good", nil, 0o644))
	for i := range 33_000 {
		err = errors.Join(err, os.Link(dir+"/good", fmt.Sprint(dir, "/good", i)))
	}
	if err != nil {
		t.Fatal(err)
	}

	runtime.LockOSThread() // never unlocked: the thread ends with the test's goroutine
	// Not syscall.Setresuid, which changes all threads.
	if _, _, err := unix.RawSyscall(unix.SYS_SETRESUID, ^uintptr(0), 65532, ^uintptr(0)); err != 0 {
		t.Fatalf("this test needs to be root: %v", err)
	}
	found := map[int][]string{} // by the number of paths that the caller wants
	for _, most := range []int{1, 10} {
		err = errors.Join(err, datadir.Unreadable(t.Context(), dir, func(path string) bool {
			found[most] = append(found[most], path)
			return len(found[most]) < most
		}))
	}
	if _, _, back := unix.RawSyscall(unix.SYS_SETRESUID, ^uintptr(0), 0, ^uintptr(0)); back != 0 {
		t.Fatal(back)
	}

	if err != nil || !slices.Equal(found[10], bad) || !slices.Equal(found[1], bad[:1]) {
		t.Errorf("found %v, %v", found, err)
	}
}
