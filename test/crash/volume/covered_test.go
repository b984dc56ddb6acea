//go:build crash

package volume_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/test/skerry"
)

// A registry runs on the bare mount point and gets pushes, while the disk of the real registry is mounted over it.
func TestALateDiskIsNotChanged(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{".", "meta", "raft", "tls"} {
		t.Run(dir, func(t *testing.T) {
			t.Parallel()
			late, early := skerry.Start(t, skerry.Options{}), skerry.Start(t, skerry.Options{})
			ok(t, late.Push("team/app", "1", []byte("real")))
			late.Kill() // leaves its socket, which the other process must not remove
			before := filesOf(t, late.Options.Data)
			ok(t, early.Push("team/early", "0", []byte("early")))

			point := filepath.Join(early.Options.Data, dir)
			ok(t, syscall.Mount(filepath.Join(late.Options.Data, dir), point, "", syscall.MS_BIND, ""))
			t.Cleanup(func() { ok(t, syscall.Unmount(point, syscall.MNT_DETACH)) })
			_ = early.Push("team/early", "1", []byte("it may be rejected"))
			select {
			case <-early.Done():
			case <-time.After(time.Minute):
				t.Error("the process goes on below the mount")
				early.Stop()
			}
			if log := early.Log(); !strings.Contains(log, point+" was unmounted, moved or covered") ||
				strings.Contains(log, "/proc/self") {
				t.Errorf("the log does not name the directory:\n%s", log)
			}
			if after := filesOf(t, late.Options.Data); !maps.Equal(before, after) {
				t.Errorf("the disk had\n%v\nand has\n%v", before, after)
			}
			late.Restart()
			ok(t, late.Pull("team/app", "1", []byte("real")))
		})
	}
}

// filesOf describes everything below dir, so that each change shows.
func filesOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	ok(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		ok(t, err)
		info, err := os.Lstat(path)
		ok(t, err)
		all[path] = fmt.Sprint(identity(info), info.Size(), info.ModTime())
		return nil
	}))
	return all
}
