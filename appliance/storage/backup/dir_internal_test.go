package backup

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want one with %q", err, text)
	}
}

func TestTheStoredBackupsAreRestored(t *testing.T) {
	t.Parallel()
	dir := sample(t)
	d := must(OpenDir(filepath.Join(dir, "points")))
	defer d.Close()
	for number, blobs := range map[int]int64{0: 6, 1: 3} {
		r, err := d.Restore(t.Context(), number, filepath.Join(t.TempDir(), "data"), Options{}, quiet())
		if err != nil || r.Blobs != blobs || len(r.Damaged) > 0 {
			t.Errorf("point %d: %+v, %v", number, r, err)
		}
	}
	if all := must(d.Check(t.Context(), 0, quiet())); len(all) != 2 || !all[0].Good() || !all[1].Good() {
		t.Errorf("check: %+v", all)
	}
	archive := must(os.ReadFile(filepath.Join(dir, "site.tar")))
	r, err := Restore(t.Context(), filepath.Join(t.TempDir(), "data"), Options{}, bytes.NewReader(archive), quiet())
	if err != nil || r.Blobs != 6 {
		t.Errorf("archive: %+v, %v", r, err)
	}
	for size, good := range map[int]bool{len(archive): true, len(archive) / 2: false} {
		if v := must(CheckArchive(t.Context(), bytes.NewReader(archive[:size]), quiet())); v.Good() != good {
			t.Errorf("check of %d bytes of %d: %+v", size, len(archive), v)
		}
	}
}

func TestOnlyWhatNoKeptPointNeedsIsFreed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.now = func() time.Time { return time.Unix(2e9-int64(s.index)*1e8, 0) } // each point looks older than the last
	s.add(2, "a", "b")
	foreign := filepath.Join(filepath.Dir(s.file("a")), "notes.txt")
	ok(t, os.WriteFile(foreign, nil, 0o600))
	if s.add(0, "b", "c"); !slices.Equal(s.sent, []string{"c"}) {
		t.Errorf("the second backup fetched %v", s.sent)
	}
	s.want("abc", 1, 2)
	s.add(0, "d")
	s.want("bcd", 2, 3)
	must(os.Stat(foreign))
	ok(t, filepath.WalkDir(s.path, func(name string, e fs.DirEntry, err error) error {
		if mode := must(e.Info()).Mode(); mode&0o077 != 0 {
			t.Errorf("%s has the mode %v", name, mode)
		}
		return err
	}))
}

func TestIncompletePointsDoNotPushOutTheLastCompleteOne(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(1, "a")
	s.bad = "b"
	for range 2 {
		if a := s.add(1, "b", "c"); len(a.Damaged) != 1 || a.Note(s.path, 0, nil).Error == "" {
			t.Errorf("added %+v", a)
		}
	}
	s.want("ac", 1, 3)
	s.bad = ""
	s.add(1, "b", "c")
	s.want("bc", 4)
}

func TestALostBlobKeepsTheLastCompletePointAndTheLastWholeOne(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(3, "a")
	s.add(3, "b")      // point 2 is the last one whose blobs will all be there
	s.add(3, "c", "d") // point 3 is the last one that was complete
	ok(t, os.Remove(s.file("c")))
	s.bad = "e"
	s.add(1, "e")
	for point, want := range map[int]bool{1: false, 2: true, 3: true, 4: true} {
		if _, err := os.Stat(filepath.Join(s.path, snapshotPath(point))); (err == nil) != want {
			t.Errorf("point %d must exist: %t, got %v", point, want, err)
		}
	}
	for blob, want := range map[string]bool{"a": false, "b": true, "d": true} {
		if _, err := os.Stat(s.file(blob)); (err == nil) != want {
			t.Errorf("blob %s must exist: %t, got %v", blob, want, err)
		}
	}
}

func TestAWrongClockFreesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(1, "a")
	s.doubt = true
	if a := s.add(1, "b"); !strings.Contains(a.NotFreed, "clock") {
		t.Errorf("added %+v", a)
	}
	s.want("ab", 1, 2)
}

func TestADamagedPointFreesNothing(t *testing.T) {
	t.Parallel()
	for _, name := range []string{snapshotInfo, snapshotList, snapshotSums, archiveDB, "tls/ca.key"} {
		s := newSite(t)
		s.add(2, "a")
		s.add(2, "b")
		ok(t, os.Truncate(filepath.Join(s.path, snapshotPath(2), name), 0))
		d := must(OpenDir(s.path))
		_, err := d.Restore(t.Context(), 0, filepath.Join(t.TempDir(), "data"), Options{}, quiet())
		wantError(t, err, "choose a snapshot with --point")
		ok(t, d.Close())
		if a := s.add(2, "c"); !strings.Contains(a.NotFreed, "snapshot 2 is corrupt") {
			t.Errorf("%s: added %+v", name, a)
		}
		s.want("abc", 1, 2, 3)
	}
}

func TestBadDataMakesNoPoint(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(1, "a")
	s.id = "another"
	_, err := s.try(1, "b")
	wantError(t, err, "another registry")
	s.id, s.garbled = "ours", "b"
	_, err = s.try(1, "b")
	wantError(t, err, "corrupted in transit")
	s.db = make([]byte, len(s.db))
	_, err = s.try(1, "a")
	wantError(t, err, "run skerry check")
	s.want("a", 1)
}

func TestOnlyAPreparedDirectoryIsWritten(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(1, "a")
	wantError(t, Init(t.Context(), s.path, Owner{}), "already initialized: make backups with skerry backup create")
	ok(t, os.Remove(filepath.Join(s.path, dirMark)))
	ok(t, Init(t.Context(), s.path, Owner{}))
	s.want("a", 1)

	s.path = t.TempDir() // a mount point
	_, err := s.try(1, "a")
	wantError(t, err, "mount its disk")
	wantError(t, Init(t.Context(), filepath.Join(s.path, "a", "b"), Owner{}), "mount its disk")
	if left := must(os.ReadDir(s.path)); len(left) > 0 {
		t.Errorf("the mount point has %v", left)
	}
	ok(t, os.Mkdir(filepath.Join(s.path, dirBlobs), 0o700))
	wantError(t, Init(t.Context(), s.path, Owner{}), "not empty")
}

func TestASecondUserOfTheDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(1, "a")
	var refused []error
	s.step = func(op, name string) error {
		if op == "create" && strings.HasPrefix(name, stagedPrefix) {
			d := must(OpenDir(s.path))
			defer d.Close()
			_, adding := d.Add(t.Context(), nil, 1)
			_, checking := d.Check(t.Context(), 0, quiet())
			refused = append(refused, adding, checking)
		}
		return nil
	}
	s.add(1, "b")
	if len(refused) != 2 || !errors.Is(refused[0], ErrBusy) || !errors.Is(refused[1], ErrBusy) {
		t.Errorf("the others got %v", refused)
	}
}

func TestAFullDiskDamagesNoPointAndTheNextBackupGoesOn(t *testing.T) {
	t.Parallel()
	for room, done := 0, false; !done; room++ {
		s := newSite(t)
		s.add(1, "a")
		left := room
		s.step = func(op, _ string) error {
			if op != "create" && op != "mkdir" {
				return nil
			}
			if left--; left < 0 {
				return syscall.ENOSPC
			}
			return nil
		}
		_, err := s.try(1, "b", "c")
		if done = err == nil; done {
			continue
		}
		wantError(t, err, "the disk is full")
		if got := intact(t, s.path, "on a full disk"); !slices.Equal(got, []int{1}) {
			t.Errorf("after %d files there are the points %v", room, got)
		}
		_, absent := os.Stat(s.file("b"))
		s.step = nil
		if s.add(1, "b", "c"); absent == nil && slices.Contains(s.sent, "b") {
			t.Errorf("after %d files, a blob was fetched again", room)
		}
		s.want("bc", 2)
	}
}

func TestFewerPointsMakeRoomOnAFullDisk(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(2, "a")
	s.add(2, "b")
	s.step = func(op, _ string) error {
		if _, err := os.Stat(s.file("a")); err == nil && op == "create" {
			return syscall.EDQUOT
		}
		return nil
	}
	s.add(1, "c")
	s.want("c", 3)
}

func TestTheNextBackupWritesADamagedBlobAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(2, "a", "b", "c", "d")
	ok(t, os.WriteFile(s.file("a"), []byte("A"), 0o600))
	ok(t, os.Truncate(s.file("b"), 0))
	ok(t, os.Remove(s.file("c")))
	d := must(OpenDir(s.path))
	all := must(d.Check(t.Context(), 0, quiet()))
	r := must(d.Restore(t.Context(), 0, filepath.Join(t.TempDir(), "data"), Options{}, quiet()))
	ok(t, d.Close())
	if len(all[0].Damaged) != 3 || r.Blobs != 1 || !slices.Contains(r.Damaged, digest.FromString("a")) {
		t.Errorf("check: %+v; restore: %+v", all, r)
	}
	for _, want := range [][]string{{"a", "b", "c"}, nil} {
		if s.add(3, "a", "b", "c", "d"); !slices.Equal(s.sent, want) {
			t.Errorf("fetched %v, want %v", s.sent, want)
		}
	}
	intact(t, s.path, "afterwards")
}
