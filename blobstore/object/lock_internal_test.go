package object

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
)

// twoProcesses use one bucket.
func twoProcesses() (one, other *Store) {
	one, other = new(Store), new(Store)
	one.names.init()
	other.names.init()
	one.cfg.Others = func(_ context.Context, d digest.Digest, longest time.Duration) (func(), error) {
		return func() { other.Unlock(d) }, other.Lock(d, longest)
	}
	return one, other
}

func TestWhatAnotherProcessNeedsIsNotTaken(t *testing.T) {
	one, other := twoProcesses()
	d := digest.FromString("x")
	pin := other.names.pin(d)
	if _, _, err := one.hold(t.Context(), d, false, time.Minute); !errors.Is(err, blobstore.ErrPinned) {
		t.Fatalf("took what another process has pinned: %v", err)
	}
	one.names.pin(d).Release() // it let go
	pin.Release()
	_, release, err := one.hold(t.Context(), d, false, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if err := other.Lock(d, time.Minute); !errors.Is(err, blobstore.ErrPinned) {
		t.Errorf("yielded twice: %v", err)
	}
	release()
	other.names.pin(d).Release()
}

// A process that dies while it holds a blob does not keep others from pushing it for ever.
func TestWhatIsYieldedComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, other := twoProcesses()
		d := digest.FromString("x")
		begun := time.Now()
		ctx, _, err := one.hold(t.Context(), d, false, time.Minute) // and never releases
		if err != nil {
			t.Fatal(err)
		}
		other.names.pin(d).Release()
		if took := time.Since(begun); took != 2*time.Minute {
			t.Errorf("it came back after %s", took)
		}
		if ctx.Err() == nil {
			t.Error("another process pins it, and this one may still remove it")
		}
		one.names.release(d)
	})
}
