package blobstore

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// The directory is replaced after an operation has checked it, so only the step itself can notice.
func TestNoStepChangesAnotherDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "storage")
	s, err := Open(Config{Dir: dir, Reserve: -1})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "theirs")
	if err := errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	errOf := func(_ *os.File, err error) error { return err }
	for step, err := range map[string]error{
		"create": errOf(s.disk.create("new")),
		"open":   errOf(s.os.open("theirs", unix.O_RDWR)),
		"adopt":  errOf(s.disk.adopt(file, "link")),
		"mkdir":  s.disk.mkdir("dir"),
		"rename": s.disk.rename("theirs", "ours"),
		"remove": s.disk.remove("theirs"),
		"sync":   s.disk.syncDir("."),
		"within": s.Within(func(r *os.Root) error { return r.Mkdir("pending", 0o700) }),
	} {
		if !errors.Is(err, ErrDisk) {
			t.Errorf("%s: got %v, want ErrDisk", step, err)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 || left[0].Name() != "theirs" {
		t.Errorf("the other directory has %v", left)
	}
}
