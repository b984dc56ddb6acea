package durable_test

import (
	"os"
	"syscall"
	"testing"

	"skerry.dev/skerry/blobstore/durable"
)

func TestAStartingChildProcessKeepsNoLock(t *testing.T) {
	dir := t.TempDir()
	for range 2 {
		f, err := os.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
			t.Fatalf("lock: %v", err)
		}
		shared, err := syscall.Dup(int(f.Fd())) // as fork does
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Close(shared) })
		if err := durable.Unlock(f); err != nil {
			t.Fatal(err)
		}
	}
}
