//go:build system

package storage

import (
	"syscall"
	"testing"
	"time"
)

func TestAMountEndsTheRestOfANode(t *testing.T) {
	p := diskPacer{mounted: make(chan struct{}, 1)}
	ended := make(chan struct{})
	go func() { _ = p.mountLoop(t.Context(), ""); close(ended) }() // ends with the test
	t.Cleanup(func() { <-ended })
	dir := t.TempDir()
	wakes := func(event string, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(event, err)
		}
		select {
		case <-p.mounted:
		case <-time.After(time.Minute):
			t.Errorf("the node still rests after the %s", event)
		}
	}
	wakes("start", nil)
	wakes("mount", syscall.Mount("tmpfs", dir, "tmpfs", 0, ""))
	wakes("unmount", syscall.Unmount(dir, 0))
}
