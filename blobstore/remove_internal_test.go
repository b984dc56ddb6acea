package blobstore

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sys/unix"
)

// An interruptedDisk calls a function before each removal and each sync of a directory. Its error is the result.
type interruptedDisk struct {
	osDisk
	before func(kind, name string) error
}

func (d *interruptedDisk) remove(name string) error {
	if err := d.before("remove", name); err != nil {
		return err
	}
	return d.osDisk.remove(name)
}

func (d *interruptedDisk) syncDir(name string) error {
	if err := d.before("sync", name); err != nil {
		return err
	}
	return d.osDisk.syncDir(name)
}

// blobsIn returns n blobs whose digests begin with prefix.
func blobsIn(prefix string, n int) (blobs [][]byte) {
	for i := 0; len(blobs) < n; i++ {
		if data := fmt.Append(nil, "blob ", i); strings.HasPrefix(digest.FromBytes(data).Encoded(), prefix) {
			blobs = append(blobs, data)
		}
	}
	return blobs
}

// A removalBatch is a store with three blobs in the directory 00, and two in 01.
type removalBatch struct {
	*Store
	disk    *interruptedDisk
	blobs   [][]byte
	digests []digest.Digest
}

func newRemovalBatch(t *testing.T) *removalBatch {
	t.Helper()
	b := &removalBatch{blobs: slices.Concat(blobsIn("00", 3), blobsIn("01", 2))}
	b.disk = &interruptedDisk{osDisk{dir: t.TempDir()}, func(string, string) error { return nil }}
	cfg := Config{Dir: b.disk.dir, Reserve: -1, Soft: 100, High: 100, Critical: 100}
	if err := cfg.setDefaults(); err != nil {
		t.Fatal(err)
	}
	var err error
	if b.Store, err = open(cfg, b.disk.osDisk, b.disk); err != nil {
		t.Fatal(err)
	}

	for _, data := range b.blobs {
		pushTo(t, b.Store, data, digest.SHA256)
		b.digests = append(b.digests, digest.FromBytes(data))
	}
	return b
}

func notLive(digest.Digest) (bool, error) { return false, nil }

// wantFailed removes all blobs, and checks the positions of those that fail with cause.
func (b *removalBatch) wantFailed(t *testing.T, cause error, want ...int) {
	t.Helper()
	var failed []int
	for at, result := range b.RemoveAll(t.Context(), b.digests, notLive) {
		if errors.Is(result.Err, cause) {
			failed = append(failed, at)
		} else if result.Err != nil || result.Freed != int64(len(b.blobs[at])) {
			t.Errorf("blob %d: %+v, want its size", at, result)
		}
	}
	if !slices.Equal(failed, want) {
		t.Errorf("the blobs %v have failed, want %v", failed, want)
	}
}

// wantLeft checks the positions of the blobs that exist.
func (b *removalBatch) wantLeft(t *testing.T, want ...int) {
	t.Helper()
	var left []int
	for at, d := range b.digests {
		if _, err := b.Stat(t.Context(), d); !errors.Is(err, ErrNotFound) {
			left = append(left, at)
		}
	}
	if !slices.Equal(left, want) {
		t.Errorf("the blobs %v are left, want %v", left, want)
	}
}

func TestABatchSyncsEachDirectoryOnceBeforeItsResults(t *testing.T) {
	b := newRemovalBatch(t)
	var steps []string
	b.disk.before = func(kind, name string) error {
		steps = append(steps, kind+" "+path.Base(name)[:2])
		return nil
	}

	for at := range b.RemoveAll(t.Context(), b.digests, notLive) {
		steps = append(steps, fmt.Sprint(at))
	}
	const want = "remove 00, remove 00, remove 00, sync 00, 0, 1, 2, remove 01, remove 01, sync 01, 3, 4"
	if got := strings.Join(steps, ", "); got != want {
		t.Errorf("the steps are %s, want %s", got, want)
	}
	b.wantLeft(t)
}

func TestAFailedSyncFailsTheRemovalsOfItsDirectory(t *testing.T) {
	b := newRemovalBatch(t)
	b.disk.before = func(kind, name string) error {
		if kind == "sync" && path.Base(name) == "00" {
			return unix.EACCES
		}
		return nil
	}
	b.wantFailed(t, unix.EACCES, 0, 1, 2)
}

func TestAFailedRemovalFailsOnlyItsBlob(t *testing.T) {
	b := newRemovalBatch(t)
	b.disk.before = func(_, name string) error {
		if path.Base(name) == b.digests[1].Encoded() {
			return unix.EPERM
		}
		return nil
	}
	b.wantFailed(t, unix.EPERM, 1)
	b.wantLeft(t, 1)
}

func TestABatchRemovesNothingAfterTheErrorAtWhichItsCallerStops(t *testing.T) {
	b := newRemovalBatch(t)
	unknown := errors.New("the metadata cannot be read")
	live := func(d digest.Digest) (bool, error) {
		if d == b.digests[1] {
			return false, unknown
		}
		return false, nil
	}

	for _, result := range b.RemoveAll(t.Context(), b.digests, live) {
		if result.Err != nil {
			break
		}
	}
	b.wantLeft(t, 1, 2, 3, 4)
}

// The first blob is pushed again between its removal and the sync. A push pins the last one meanwhile.
func TestBlobsThatArePushedDuringABatchStay(t *testing.T) {
	b := newRemovalBatch(t)
	b.disk.before = func(kind, _ string) error {
		if kind != "sync" {
			return nil
		}
		b.disk.before = func(string, string) error { return nil }

		pushTo(t, b.Store, b.blobs[0], digest.SHA256)
		pin, err := b.Pin(t.Context(), b.digests[4])
		t.Cleanup(pin.Release)
		return err
	}
	b.wantFailed(t, ErrPinned, 4)
	b.wantLeft(t, 0, 4)
}
