//go:build crash

package powerloss_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/test/crash/powerloss"
)

// sweptLayers is how many layers a collection removes. They are in four directories, so that many share a sync.
const sweptLayers = 40

// The sweep syncs a directory once for many blobs. If the log learned of a removal before that sync, a power cut would
// bring back a file that no later collection removes.
func TestAPowerCutDuringASweepLeavesNoGarbageForGood(t *testing.T) {
	steps, left := cutDuringCollection(t, powerloss.Options{}, 0)
	if left > 0 {
		t.Errorf("a cut after the collection leaves %d layers", left)
	}

	const cuts = 8
	for n := range cuts {
		after := steps - n*steps/cuts - 1
		if _, left := cutDuringCollection(t, powerloss.Options{}, after); left > 0 {
			t.Errorf("a cut after %d of %d steps leaves %d layers", after, steps, left)
		}
	}
}

func TestAPowerCutNoticesASweepWithoutSyncs(t *testing.T) {
	var o powerloss.Options
	o.Lie = func(path string, dir bool) bool { return dir && strings.Contains(path, "blobs/sha256/0") }
	if _, left := cutDuringCollection(t, o, 0); left != sweptLayers {
		t.Errorf("%d layers have returned, want %d", left, sweptLayers)
	}
}

// cutDuringCollection deletes images, and cuts the power after some steps of their collection; 0 means after its end.
// It returns the steps of that collection, and how many of the layers are left after another one.
func cutDuringCollection(t *testing.T, o powerloss.Options, after int) (steps, left int) {
	t.Helper()
	m := newMachine(t, uint64(after), powerloss.Options{})
	ok(t, m.start())
	ok(t, m.s.Push("kept", "1", []byte("kept")))
	var files []string
	for n := 0; len(files) < sweptLayers; n++ {
		layer := fmt.Append(nil, "layer ", n)
		if hash := digest.FromBytes(layer).Encoded(); hash < "04" {
			ok(t, m.s.Push("old", fmt.Sprint(n), layer))
			files = append(files, filepath.Join(m.s.Options.Data, "storage/blobs/sha256", hash[:2], hash))
		}
	}
	m.s.Must("rm", "--data", m.s.Options.Data, "old")

	m.s.Stop() // so that the next process knows no running push, and the disk lies only from now on
	m.cutWith(nothing, o)
	ok(t, m.start())
	if n := countFiles(t, files); n != sweptLayers {
		t.Fatalf("the disk has %d layers, want %d", n, sweptLayers)
	}

	steps = m.collectUntil(after)
	fate := nothing
	if after%2 == 1 {
		fate = powerloss.NewFate(m.rand)
	}
	m.cutWith(fate, powerloss.Options{})

	ok(t, m.start())
	m.s.Must("gc", "--data", m.s.Options.Data, "--now", "--yes")
	ok(t, m.s.Pull("kept", "1", []byte("kept")))
	ok(t, m.check())
	left = countFiles(t, files)
	m.s.Stop()
	return steps, left
}

// collectUntil runs a collection, and lets the process die after some of its steps; 0 means after its end.
func (m *machine) collectUntil(after int) (steps int) {
	before := m.disk.Steps()
	if after > 0 {
		m.disk.FreezeAfter(after)
	}
	off, dead := m.disk.Frozen(), make(chan struct{})
	go func() { // ends when the power is off
		<-off
		m.die()
		close(dead)
	}()

	output, code := m.s.Run("gc", "--data", m.s.Options.Data, "--now", "--yes")
	steps = m.disk.Steps() - before
	select {
	case <-off:
	default:
		if code != 0 {
			m.t.Errorf("the collection has failed: %s", output)
		}
		m.disk.Freeze()
	}
	<-dead
	m.s.Kill()
	return steps
}

// cutWith replaces the disk of a stopped machine with what a power cut leaves.
func (m *machine) cutWith(fate powerloss.Fate, o powerloss.Options) {
	m.t.Helper()
	ok(m.t, m.mount.Close())
	m.disk = m.disk.Cut(fate, o)
	var err error
	m.mount, err = m.disk.Mount(m.mount.Dir)
	ok(m.t, err)
}

func countFiles(t *testing.T, files []string) (n int) {
	t.Helper()
	for _, file := range files {
		found, err := filepath.Glob(file)
		ok(t, err)
		n += len(found)
	}
	return n
}
