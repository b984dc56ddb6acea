package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOwnMountFindsOtherDisksAndDeadLinks(t *testing.T) {
	data := t.TempDir()
	in := func(name string) string { return filepath.Join(data, name) }
	err := errors.Join(os.Mkdir(in("plain"), 0o700), os.Symlink("plain", in("near")),
		os.Symlink("/proc", in("far")), os.Symlink("absent", in("dead")))
	if err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{
		in("plain"): "", in("near"): "", in("absent"): "", in("far"): "/proc", "/proc": "/proc",
	} {
		if got, err := ownMount(dir); got != want || err != nil {
			t.Errorf("ownMount(%s) = %q, %v; want %q", dir, got, err, want)
		}
	}
	if _, err := ownMount(in("dead")); !errors.Is(err, ErrNotMounted) {
		t.Errorf("a link that leads nowhere: %v, want %v", err, ErrNotMounted)
	}
}
