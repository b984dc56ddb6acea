package backup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
)

// cover puts an empty directory in the place of dir, as a mount or an unmount does. It returns the new name of dir.
func cover(t *testing.T, dir string) string {
	ok(t, os.Rename(dir, dir+".covered"))
	ok(t, os.Mkdir(dir, 0o700))
	return dir + ".covered"
}

func TestABackupAndACheckRemainInTheOpenedDirectory(t *testing.T) {
	s := newSite(t)
	s.add(1, "a")
	d := must(OpenDir(s.path))
	defer d.Close()
	other := filepath.Join(s.path, dirIncoming)
	s.path = cover(t, s.path)
	ok(t, os.Mkdir(other, 0o700))
	ok(t, os.Chtimes(other, time.Time{}, time.Unix(1, 0)))
	t.Setenv("TMPDIR", filepath.Join(other, "absent"))

	s.blobs = []string{"b"}
	_, err := d.Add(t.Context(), s.fetch, 1)
	ok(t, err)
	s.want("b", 2)
	if all := must(d.Check(t.Context(), 0, quiet())); !all[0].Good() {
		t.Errorf("check: %+v", all)
	}
	if must(os.Stat(other)).ModTime().Unix() != 1 || len(must(os.ReadDir(filepath.Dir(other)))) != 1 {
		t.Error("the other directory was changed")
	}
}

func TestAnArchiveRemainsInTheOpenedDirectory(t *testing.T) {
	t.Parallel()
	for _, failure := range []error{nil, io.ErrUnexpectedEOF} {
		dir := t.TempDir()
		file := filepath.Join(dir, "site.tar")
		_, err := SaveArchive(file, func(io.Writer) error {
			dir = cover(t, dir)
			ok(t, os.WriteFile(file+".part", nil, 0o600))
			return failure
		})
		_, absent := os.Stat(filepath.Join(dir, "site.tar"))
		if (err == nil) != (failure == nil) || (absent == nil) != (failure == nil) {
			t.Errorf("after %v: %v; the archive: %v", failure, err, absent)
		}
		ok(t, os.Remove(file+".part"))
	}
}

func TestAPreparedDirectoryOnABareMountPointIsOnlyRead(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(1, "a")
	d := must(OpenDir(s.path))
	defer d.Close()
	d.expected.Root = t.TempDir()
	etc := filepath.Join(d.expected.Root, "etc")
	ok(t, os.Mkdir(etc, 0o700))
	ok(t, os.WriteFile(filepath.Join(etc, "fstab"), []byte("LABEL=backup "+filepath.Dir(s.path)+" ext4 nofail\n"), 0o600))
	_, err := d.Add(t.Context(), s.fetch, 1)
	wantError(t, err, "not mounted")
	must(d.Check(t.Context(), 0, quiet()))
}

func TestTheListShowsThePresentState(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(4, "a")
	s.add(4, "a", "b", "c")
	s.add(4, "a")
	s.add(4, "d")
	ok(t, os.Remove(s.file("b")))
	ok(t, os.Truncate(s.file("c"), 0))
	ok(t, os.Truncate(filepath.Join(s.path, snapshotPath(3), archiveDB), 4096))
	d := must(OpenDir(s.path))
	defer d.Close()
	p := must(d.Points())
	if p[0].Missing != 0 || p[0].Error != "" || p[1].Missing != 2 || p[2].Error == "" {
		t.Errorf("points: %+v", p)
	}
	ok(t, d.remove(snapshotPath(4))) // as a backup does while the list is made
	if p = must(d.assess(p)); len(p) != 3 {
		t.Errorf("a removed point is listed: %+v", p)
	}
}

func TestTheScheduleRepairsAnIncompleteCopyAndReleasesTheDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.blobs = []string{"a"}
		b.restart()
		b.after(time.Minute, 1)
		ok(t, os.Remove(b.file("a")))
		b.restart()
		b.after(time.Minute, 1)
		for _, fd := range must(filepath.Glob("/proc/self/fd/*")) {
			if name, _ := os.Readlink(fd); strings.HasPrefix(name, b.path) {
				t.Errorf("%s is still open", name)
			}
		}
		if bytes.Contains(must(os.ReadFile("/proc/self/maps")), []byte(b.path)) {
			t.Error("a file is still mapped")
		}
	})
}

func TestADiskThatChangesTheMetadataGetsNoPoint(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.step = func(op, name string) error {
		if op == "sync" && filepath.Base(name) == archiveDB {
			return os.Truncate(filepath.Join(s.path, name), 4096)
		}
		return nil
	}
	_, err := s.try(1, "a")
	wantError(t, err, "check the disk")
	s.want("a")
}

func TestABlobIsRepairedWithoutARenameOverIt(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(1, "a")
	ok(t, os.Truncate(s.file("a"), 0))
	s.step = func(op, name string) error {
		if _, err := os.Stat(filepath.Join(s.path, name)); op == "rename" && err == nil {
			return syscall.EPERM
		}
		return nil
	}
	s.add(1, "a")
	intact(t, s.path, "afterwards")
}

func TestOnlyAnUploadOfRcloneIsAwaited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failing := func(d time.Duration, err error) func() error {
			end := time.Now().Add(d)
			return func() error {
				if time.Now().Before(end) {
					return err
				}
				return nil
			}
		}
		rclone := mount{kind: "fuse.rclone"}
		ok(t, rclone.readBack(t.Context(), failing(time.Minute, syscall.EIO)))
		wantError(t, rclone.readBack(t.Context(), failing(time.Hour, syscall.EIO)), "--vfs-cache-mode off")
		wantError(t, rclone.readBack(t.Context(), failing(time.Second, errChecksum)), "--vfs-cache-mode off")
		wantError(t, mount{kind: "ext4"}.readBack(t.Context(), failing(time.Second, syscall.EIO)), "check the disk")
	})
}

func TestMountOptionsDecideWhoCanWrite(t *testing.T) {
	t.Parallel()
	for m, want := range map[mount]bool{
		{"cifs", "rw,uid=0"}:                              false,
		{"cifs", "rw,noperm"}:                             true,
		{"fuse.rclone", "rw"}:                             false,
		{"fuse.rclone", "rw,allow_other"}:                 true,
		{"fuseblk", "rw,default_permissions,allow_other"}: false,
	} {
		if got := m.writable(&unix.Stat_t{Mode: 0o755}, Owner{42, 42}); got != want {
			t.Errorf("%v: a file of root is writable: %t", m, got)
		}
	}
}
