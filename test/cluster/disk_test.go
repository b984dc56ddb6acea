//go:build cluster

package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// TestADiskFillsAndHangs checks that disks behave as the faults assume.
func TestADiskFillsAndHangs(t *testing.T) {
	t.Parallel()
	d := newDisk(t)
	write := func() error { return os.WriteFile(filepath.Join(d.dir, "file"), make([]byte, 1<<20), 0o600) }
	if err := write(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(d.dir, "file")); err != nil {
		t.Fatal(err)
	}
	d.fill()
	if err := write(); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("on a full disk: %v", err)
	}
	d.free()
	if err := write(); err != nil {
		t.Errorf("on a disk with room again: %v", err)
	}
	d.hang()
	wrote := make(chan error, 1)
	go func() { wrote <- write() }()
	select {
	case err := <-wrote:
		t.Errorf("it did not hang: %v", err)
	case <-time.After(200 * time.Millisecond):
	}
	d.resume()
	if err := <-wrote; err != nil {
		t.Errorf("when it answers: %v", err)
	}
}
