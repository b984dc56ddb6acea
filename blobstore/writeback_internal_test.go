package blobstore

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sys/unix"

	"skerry.dev/skerry/blobstore/stall"
)

// A lateDisk returns err from each flush and each sync of a directory, after a delay.
type lateDisk struct {
	osDisk
	delay time.Duration
	err   error
}

func (d lateDisk) flush(*os.File, int64, int64) error { return d.syncDir("") }

func (d lateDisk) syncDir(string) error {
	<-time.After(d.delay)
	return d.err
}

func openLate(t *testing.T, delay time.Duration, err error) *Store {
	t.Helper()
	s, under := openFaulty(t)
	s.disk = watchedDisk{s.watches, lateDisk{under.osDisk, delay, err}}
	return s
}

func TestAnUploadWithLostBytesCannotBeResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openLate(t, time.Second, unix.ENOSPC)
		u := create(t, s)
		if _, err := u.Write(make([]byte, 1<<20)); !errors.Is(err, ErrFull) {
			t.Errorf("write: %v", err)
		}
		if err := u.Close(); !errors.Is(err, ErrFull) {
			t.Errorf("close: %v", err)
		}
		if _, err := s.Resume("r", u.ID()); !errors.Is(err, ErrNotFound) {
			t.Errorf("resume: %v", err)
		}
		<-time.After(time.Minute)
	})
}

// A losingDisk fails each flush after a second. Its syncs succeed, because the kernel reports a write error once.
type losingDisk struct{ osDisk }

func (losingDisk) flush(*os.File, int64, int64) error {
	<-time.After(time.Second)
	return unix.EIO
}

func TestAnUploadThatLosesItsLastBytesIsNotCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, under := openFaulty(t)
		s.disk = losingDisk{under.osDisk}
		content := make([]byte, 200<<10) // less than a piece, so only the commit flushes it
		d := digest.FromBytes(content)
		u := create(t, s)
		write(t, u, content)

		if _, err := u.Commit(t.Context(), d); !errors.Is(err, unix.EIO) {
			t.Errorf("commit: %v, want the error of the flush", err)
		}
		if _, err := s.Stat(t.Context(), d); !errors.Is(err, ErrNotFound) {
			t.Errorf("the blob: %v, want ErrNotFound", err)
		}
		if _, _, err := s.StatUpload("r", u.ID()); !errors.Is(err, ErrNotFound) {
			t.Errorf("the upload: %v, want ErrNotFound", err)
		}
	})
}

func TestAHungWindowIsAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openLate(t, 2*stall.Limit, nil)
		u := create(t, s)
		awaited := make(chan struct{})
		u.RunAhead(1<<30, awaited)
		time.AfterFunc(10*time.Second, func() { close(awaited) }) // a pull joins, and does not wait for a stalled disk
		if _, err := u.Write(make([]byte, 4<<20)); !errors.Is(err, stall.ErrStalled) || s.Stalled() == nil {
			t.Errorf("write: %v; store: %v", err, s.Stalled())
		}
		<-time.After(2 * stall.Limit)
		if err := s.Err(); err != nil {
			t.Errorf("after the stall: %v", err)
		}
	})
}

func TestAPushOutlastsAStallOfAMinute(t *testing.T) {
	for pause, want := range map[time.Duration]error{time.Minute: nil, time.Hour: stall.ErrStalled} {
		synctest.Test(t, func(t *testing.T) {
			if _, err := create(t, openLate(t, pause, nil)).Write(make([]byte, 4<<20)); !errors.Is(err, want) {
				t.Errorf("pause of %v: %v", pause, err)
			}
			<-time.After(2 * pause)
		})
	}
}

func TestSlowSyncsOfBlobsAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openLate(t, 3*time.Second, nil)
		<-time.After(2 * time.Minute)
		for range 3 {
			pushTo(t, s, first, digest.SHA256)
		}
		if got := s.SlowSync(); got != 3*time.Second {
			t.Errorf("got %v", got)
		}
	})
}
