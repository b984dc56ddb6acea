//go:build bundle

package bundle

import (
	"os"
	"path/filepath"
	"testing"
)

// TestWrongDisksAreRefused loads what somebody mixed up, or damaged, into a registry that has an image: each time an
// error says what to do, and nothing is lost. Then the right disks come.
func TestWrongDisksAreRefused(t *testing.T) {
	near, far, other := newSite(t), newSite(t), newSite(t)
	dir := t.TempDir()
	disk, delta, have := filepath.Join(dir, "disk"), filepath.Join(dir, "delta"), filepath.Join(dir, "have.json")
	near.push("team/model", "1", whole...)
	near.run("bundle", "create", disk, "team/model:1", "--split", "1GiB")
	near.run("bundle", "have", have) // as if it was that of the far side after the first disk
	near.push("team/model", "2", next...)
	far.push("own/tool", "1", layer{11, 10})
	other.push("own/tool", "1", layer{12, 10})

	near.run("bundle", "create", delta, "team/model:2", "--base", have)
	said := func(s *site, dir string, says ...string) {
		t.Helper()
		before := s.wrote()
		s.refuse(says, "bundle", "load", dir)
		if wrote := s.wrote() - before; wrote > size(whole)+lostMax {
			t.Errorf("%d MiB were written for nothing", wrote/mib)
		}
		s.has("own/tool", "1")
	}
	// In the wrong order, and at a registry that it is not for.
	said(far, delta, "load the bundle first that this one builds on", "make one without --base")
	said(other, delta, "load the bundle first that this one builds on", "make one without --base")

	part, away := filepath.Join(disk, "part-0002.tar"), filepath.Join(dir, "lost")
	rename(t, part, away)
	said(far, disk, "part-0002.tar is missing: copy it into "+disk)
	rename(t, away, part)

	flip(t, part, 300*mib)
	said(far, disk, "is corrupt, in part-0001.tar to part-0002.tar", "skerry bundle verify "+disk)
	far.refuse([]string{"part-0002.tar", "copy it again"}, "bundle", "verify", disk)
	flip(t, part, 300*mib)

	far.run("bundle", "load", disk)
	far.run("bundle", "load", delta)
	far.has("team/model", "1")
	far.has("team/model", "2")
	far.has("own/tool", "1")
	far.run("scrub")
}

func rename(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// flip turns one bit of a file over.
func flip(t *testing.T, name string, at int64) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, 1)
	if _, err = f.ReadAt(b, at); err == nil {
		b[0] ^= 1
		_, err = f.WriteAt(b, at)
	}
	if err != nil {
		t.Fatal(err)
	}
}
