package blobstore

import (
	"fmt"
	"log/slog"
	"os"
	"time"

	"skerry.dev/skerry/blobstore/stall"
)

// threadsMax limits the changes that run at a time, and the reads of a stalled disk. Each blocked system call holds a
// thread.
const threadsMax = 128

var errStalled error = diskError{fmt.Errorf("it %w; see its errors with dmesg, and check its connection and whether "+
	"its file system is frozen", stall.ErrStalled)}

// stallWatches time the system calls of a store. Each kind has its own, because the page cache completes reads and
// writes while syncs hang, and a frozen file system completes syncs while writes hang.
type stallWatches struct {
	reads, writes, syncs stall.Watch
	dirSyncs             stall.SyncTimes

	threads chan struct{} // has a value for each running change
}

func newWatches(log *slog.Logger) *stallWatches {
	w := &stallWatches{threads: make(chan struct{}, threadsMax)}
	for kind, watch := range map[string]*stall.Watch{"read": &w.reads, "write": &w.writes, "sync": &w.syncs} {
		watch.Changed = func(stalled bool) {
			if stalled {
				log.Error("the disk for blobs is stalled, rejecting uploads", "operation", kind)
				return
			}
			log.Info("the disk for blobs responds again", "operation", kind)
		}
	}
	return w
}

// err returns an [ErrDisk] while the disk is stalled.
func (w *stallWatches) err() error {
	if w.reads.Stalled() || w.writes.Stalled() || w.syncs.Stalled() {
		return errStalled
	}
	return nil
}

// probeDue reports whether changes have waited for so long that a test write is due. If that finishes, the disk is only
// slow.
func (w *stallWatches) probeDue() bool {
	return max(w.writes.Waited(), w.syncs.Waited()) >= stall.Suspect
}

// change runs a system call that changes files, unless the disk is stalled.
func (w *stallWatches) change(watch *stall.Watch, call func() error) error {
	if err := w.takeThread(); err != nil {
		return err
	}
	defer func() { <-w.threads }()
	return watch.Time(call)
}

func (w *stallWatches) takeThread() error {
	for w.err() == nil {
		select {
		case w.threads <- struct{}{}: // without the cost of a timer
			return nil
		default:
		}
		select {
		case w.threads <- struct{}{}:
			return nil
		case <-time.After(time.Second):
		}
	}
	return errStalled
}

// read runs a system call that reads. A stalled disk may still serve reads, so it is refused only if many hang.
func (w *stallWatches) read(call func() error) error {
	if w.err() != nil && w.reads.Waiting() >= threadsMax {
		return errStalled
	}
	return w.reads.Time(call)
}

// SlowSync returns the time of a small sync if the disk is slow, and otherwise 0. It reads only memory.
func (s *Store) SlowSync() time.Duration { return s.watches.dirSyncs.Slow() }

// A watchedDisk applies the stall rule to all changes.
type watchedDisk struct {
	*stallWatches
	disk disk
}

func (d watchedDisk) create(name string) (f *os.File, err error) {
	err = d.change(&d.writes, func() error {
		f, err = d.disk.create(name)
		return err
	})
	return f, err
}

func (d watchedDisk) adopt(path, name string) (f *os.File, err error) {
	err = d.change(&d.writes, func() error {
		f, err = d.disk.adopt(path, name)
		return err
	})
	return f, err
}

func (d watchedDisk) write(f *os.File, p []byte, off int64) (n int, err error) {
	err = d.change(&d.writes, func() error {
		n, err = d.disk.write(f, p, off)
		return err
	})
	return n, err
}

func (d watchedDisk) allocate(f *os.File, off, n int64) error {
	return d.change(&d.writes, func() error { return d.disk.allocate(f, off, n) })
}

func (d watchedDisk) truncate(f *os.File, size int64) error {
	return d.change(&d.writes, func() error { return d.disk.truncate(f, size) })
}

// flush counts as a sync, because it waits for the disk. It is never refused, because its error means lost bytes. The
// window limits its threads.
func (d watchedDisk) flush(f *os.File, off, n int64) error {
	return d.syncs.Time(func() error { return d.disk.flush(f, off, n) })
}

func (d watchedDisk) mkdir(name string) error {
	return d.change(&d.writes, func() error { return d.disk.mkdir(name) })
}

func (d watchedDisk) rename(from, to string) error {
	return d.change(&d.writes, func() error { return d.disk.rename(from, to) })
}

func (d watchedDisk) remove(name string) error {
	return d.change(&d.writes, func() error { return d.disk.remove(name) })
}

func (d watchedDisk) sync(f *os.File) error {
	return d.change(&d.syncs, func() error { return d.disk.sync(f) })
}

func (d watchedDisk) syncDir(name string) error {
	return d.change(&d.syncs, func() error {
		defer d.dirSyncs.Add(time.Now())
		return d.disk.syncDir(name)
	})
}
