package replicate_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"
)

// breakDisk has writes to uploads that are open now fail, as where a file system turned read-only.
func (n *node) breakDisk() {
	n.c.t.Helper()
	other, err := os.Open(os.DevNull) // nobody may write to it by this descriptor
	if err != nil {
		n.c.t.Fatal(err)
	}
	defer other.Close()
	all, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		n.c.t.Fatal(err)
	}
	broken, uploads := 0, filepath.Join(n.dir, "blobs", "uploads")
	for _, entry := range all {
		fd, _ := strconv.Atoi(entry.Name())
		name, _ := os.Readlink(filepath.Join("/proc/self/fd", entry.Name()))
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
		if err != nil || flags&unix.O_ACCMODE != unix.O_RDWR || !strings.HasPrefix(name, uploads) {
			continue
		}
		if err := unix.Dup3(int(other.Fd()), fd, unix.O_CLOEXEC); err != nil {
			n.c.t.Fatal(err)
		}
		broken++
	}
	if broken == 0 {
		n.c.t.Error("no upload is open")
	}
}

// A disk that fails in the middle of a blob is no reason for who reads it to miss the rest.
func TestAReaderGetsAllThoughTheDiskFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "")
		n := c.nodes[0]
		f := n.claim("repo", "quay.example/repo", content(1, 3*mib))
		f.half = n.breakDisk
		if got, err := f.read(); err != nil || !bytes.Equal(got, f.sends) {
			t.Errorf("read %d bytes of %d (%v)", len(got), len(f.sends), err)
		}
		if from := f.from.Load(); from == 0 {
			t.Error("it was fetched from the beginning again")
		}
		if n.has(f.Digest) || !f.claimed() {
			t.Error("half a blob is kept")
		}
		if got := n.metric("skerry_replicate_upstream_unkept_total"); got != 1 {
			t.Errorf("%v blobs are counted", got)
		}
		if got, err := f.read(); err != nil || !bytes.Equal(got, f.sends) || f.from.Load() != 0 {
			t.Errorf("when the disk is well: read %d bytes, from %d on (%v)", len(got), f.from.Load(), err)
		}
		eventually(t, "it is kept", func() bool { return !f.claimed() })
	})
}

// What was read before the disk failed counts when the whole is compared with the digest (I6).
func TestWrongBytesEndTooSoonThoughTheDiskFails(t *testing.T) {
	for _, wrong := range []int{0, 2*mib + 1} {
		t.Run(fmt.Sprint(wrong), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, timing(), "")
				n := c.nodes[0]
				f := n.claim("repo", "quay.example/repo", content(1, 3*mib))
				f.sends[wrong]++ // the digest was taken before
				f.half = n.breakDisk
				if got, err := f.read(); err == nil || len(got) >= len(f.sends) {
					t.Errorf("read %d wrong bytes (%v)", len(got), err)
				}
			})
		})
	}
}
