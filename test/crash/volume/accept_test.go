//go:build crash

package volume_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// The disk of the blobs is lost, and a new one is mounted. The registry leaves it alone until the operator accepts it.
func TestANewDiskIsUsedOnlyWhenItIsAccepted(t *testing.T) {
	program := publicProgram(t)
	for name, f := range forms {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, program, f)
			s.run(t, "1 disk --accept --yes => has no registry")
			disk := own(t, s.Options.Data, "storage")
			unmount := mountVolume(t, disk)
			t.Cleanup(s.Kill)
			s.Restart()
			ok(t, s.Push("app", "1", []byte("lost")))
			s.run(t, "disk --accept => is already this node's disk")
			s.Stop()

			unmount()
			mountVolume(t, disk)
			t.Cleanup(s.Kill)
			s.Restart()
			s.run(t, "2 disk --accept => repeat this with --yes\nstatus => skerry disk --accept")
			err := s.Push("app", "2", []byte("new"))
			if answer := new(skerry.StatusError); !errors.As(err, &answer) || answer.Status != http.StatusServiceUnavailable {
				t.Errorf("a push has ended with %v, want status 503", err)
			}
			if all, err := os.ReadDir(disk); err != nil || len(all) != 1 {
				t.Errorf("the disk has %v before it is accepted: %v", all, err)
			}

			s.run(t, "disk --accept --yes => from now on")
			s.Await("a push", func() error { return s.Push("app", "2", []byte("new")) })
			s.run(t, "3 check => should be stored and are not")
			s.Restart()
			ok(t, s.Pull("app", "2", []byte("new")))
		})
	}
}

// Operators run the command with sudo. The registry must be able to read and replace the files afterwards.
func TestRootAcceptsADiskForTheOwner(t *testing.T) {
	program := publicProgram(t)
	s := newSite(t, program, forms["link"])
	s.Restart()
	ok(t, s.Push("app", "1", []byte("lost")))
	s.Stop()
	ok(t, os.RemoveAll(filepath.Join(s.Options.Data, "storage")))

	root := skerry.New(t, skerry.Options{Binary: program, Env: s.Options.Env})
	if out := root.Must("disk", "--accept", "--yes", "--data", s.Options.Data); !strings.Contains(out, "from now on") {
		t.Errorf("the command prints %q", out)
	}
	for _, name := range []string{"storage", "storage/disk-id", "storage-disk"} {
		info, err := os.Stat(filepath.Join(s.Options.Data, name))
		if ok(t, err); info.Sys().(*syscall.Stat_t).Uid != owner {
			t.Errorf("%s: %s", name, identity(info))
		}
	}
	s.Restart()
	ok(t, s.Push("app", "2", []byte("new")))
}
