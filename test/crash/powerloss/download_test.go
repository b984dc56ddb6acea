//go:build crash

package powerloss_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"skerry.dev/skerry/test/skerry"
)

// A stick is a file system with the names of exFAT. It rejects a name only when that is created.
type stick struct {
	fuse.RawFileSystem
	rejection fuse.Status
}

const notOnAStick = `:?*"`

func (s stick) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	if strings.ContainsAny(name, notOnAStick) {
		return s.rejection
	}
	return s.RawFileSystem.Mkdir(cancel, in, name, out)
}

func (s stick) Rename(cancel <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	if strings.ContainsAny(to, notOnAStick) {
		return s.rejection
	}
	return s.RawFileSystem.Rename(cancel, in, from, to)
}

func TestADownloadSkipsTheNamesThatItsDiskRejects(t *testing.T) {
	s, up := skerry.Start(t, skerry.Options{Plain: true}), t.TempDir()
	rejected := []string{"log-10:30.txt", "what?", "a*", `"a"`, "dir:1/a"}
	for _, name := range append(rejected, "z.txt") {
		ok(t, os.MkdirAll(filepath.Join(up, filepath.Dir(name)), 0o700))
		ok(t, os.WriteFile(filepath.Join(up, name), []byte(name), 0o600))
	}
	s.Must("upload", "files/x:1", up, "--data", s.Options.Data)

	for _, rejection := range []fuse.Status{fuse.ENOENT, fuse.EINVAL} { // of exfat-fuse, and of the kernel's driver
		root, err := fs.NewLoopbackRoot(t.TempDir())
		ok(t, err)
		dir := t.TempDir()
		server, err := fuse.NewServer(stick{fs.NewNodeFS(root, &fs.Options{}), rejection}, dir,
			&fuse.MountOptions{DirectMount: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH})
		ok(t, err)
		go server.Serve()
		ok(t, server.WaitMount())
		t.Cleanup(func() { ok(t, server.Unmount()) })

		out, code := s.Run("download", "files/x:1", dir, "--data", s.Options.Data)
		if code != 3 || strings.Count(out, "does not allow this name") != len(rejected) {
			t.Errorf("%v: exit code %d:\n%s", rejection, code, out)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) != 1 || left[0].Name() != "z.txt" {
			t.Errorf("%v: the disk has %v; %v", rejection, left, err)
		}
	}
}
