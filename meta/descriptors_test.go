package meta_test

import (
	"errors"
	"syscall"
	"testing"
)

// exhaustDescriptors keeps this process from opening files until release. The test must not be parallel.
func exhaustDescriptors(t *testing.T) (release func()) {
	t.Helper()
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	set := func(limit syscall.Rlimit) {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
			t.Fatal(err)
		}
	}
	set(syscall.Rlimit{Max: before.Max})
	return func() { set(before) }
}

func TestACheckpointOutlastsALackOfDescriptors(t *testing.T) {
	for step, want := range map[string]error{"checkpoint.synced": syscall.EMFILE, "checkpoint.current-written": nil} {
		var release func()
		seam := kvSeam()
		seam.At = func(name string) {
			if name == step && release == nil {
				release = exhaustDescriptors(t)
			}
		}
		db := openKV(t, ramDir(t), seam)
		applyKV(t, db, 5)
		err := db.Checkpoint(0, nil)
		release()
		if !errors.Is(err, want) {
			t.Errorf("without descriptors from %s on: %v, want %v", step, err, want)
		}
		if err := db.Checkpoint(6, []byte("later")); err != nil {
			t.Errorf("after a lack at %s: %v", step, err)
		}
	}
}
