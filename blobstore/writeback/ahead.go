package writeback

import "time"

// backlogMax limits the bytes by which all files of a window run ahead of the disk. The window must write them within
// seconds. Otherwise the kernel puts them into the disk's queue all at once. So a larger file runs ahead only at its
// end.
const backlogMax = 64 << 20

// stallPatience lets a writer outlast the reset of a disk, or the failover of a volume.
const stallPatience = 5 * time.Minute

// RunAhead lets a file grow to finalSize faster than the disk writes, from the time when awaited is closed. It is for a
// file that a client reads meanwhile. The caller must call done when it stops using f.
func (f *File) RunAhead(finalSize int64, awaited <-chan struct{}) (done func()) {
	f.finalSize, f.awaited = finalSize, awaited
	return func() {
		f.awaited = nil
		f.setBacklog(0)
	}
}

func (f *File) isAwaited() bool {
	select {
	case <-f.awaited:
		return true
	default:
		return false
	}
}

// mayRunAhead reports whether the backlog has room for the rest of a file that now has size bytes.
func (f *File) mayRunAhead(size int64) bool {
	return f.isAwaited() && f.window.backlog.Load()+f.finalSize-size <= backlogMax
}

func (f *File) setBacklog(n int64) {
	f.window.backlog.Add(n - f.backlog)
	f.backlog = n
}

// patience returns how long the writer waits even for a stalled disk.
func (f *File) patience() time.Duration {
	if f.isAwaited() {
		return 0 // after an error, the client gets the bytes without this disk
	}
	return stallPatience
}
