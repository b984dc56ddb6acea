package blobstore

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore/stall"
)

// A frozen disk creates no file until thaw is closed.
type frozen struct {
	osDisk
	thaw    chan struct{}
	entered atomic.Int64
}

func (d *frozen) create(name string) (*os.File, error) {
	d.entered.Add(1)
	<-d.thaw
	return d.osDisk.create(name)
}

// uploadFrozen starts n uploads to a frozen disk, and returns a channel with their results.
func uploadFrozen(t *testing.T, n int) (*Store, *frozen, chan error) {
	t.Helper()
	s, under := openFaulty(t)
	d := &frozen{osDisk: under.osDisk, thaw: make(chan struct{})}
	s.disk = watchedDisk{s.watches, d}
	results := make(chan error, n)
	for range n {
		go func() {
			u, err := s.Create("team/app", digest.SHA256, 1)
			if err == nil {
				err = u.Cancel()
			}
			results <- err
		}()
	}
	return s, d, results
}

func TestAHungDiskRefusesUploadsAndHoldsFewThreads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const more = 50
		s, d, results := uploadFrozen(t, threadsMax+more)
		<-time.After(stall.Limit + 5*time.Second)
		if err := s.Err(); !errors.Is(err, ErrDisk) || d.entered.Load() != threadsMax || len(results) != more {
			t.Errorf("%v; %d uploads hang and %d have ended", err, d.entered.Load(), len(results))
		}
		for range len(results) {
			if err := <-results; !errors.Is(err, stall.ErrStalled) {
				t.Errorf("waiting upload: %v", err)
			}
		}
		close(d.thaw)
		synctest.Wait()
		if err := errors.Join(<-results, s.Err()); err != nil {
			t.Errorf("after the stall: %v", err)
		}
	})
}

func TestALongOperationIsNoStallWhileTestWritesFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, d, results := uploadFrozen(t, 1)
		for range 2 * stall.Limit / time.Second {
			<-time.After(time.Second)
			if err := errors.Join(s.Err(), s.Check(false)); err != nil {
				t.Error(err)
			}
		}
		close(d.thaw)
		if err := <-results; err != nil {
			t.Error(err)
		}
	})
}
