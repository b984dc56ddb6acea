package object

import (
	"context"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
)

// Several processes may share a bucket, but each knows only its own pins. So a process that removes or quarantines a
// blob must first lock it in all others. Until it releases the lock, no process pins or sends the blob. Only then
// does it check whether the blob is still needed.

// A Locker locks d in all other processes; they must call [Store.Lock]. The lock lasts until release is called. If
// release does not reach a process, its lock ends after the time longest. If a Locker returns an error, d must not be
// changed. The error is [blobstore.ErrPinned] if another process needs d.
type Locker func(ctx context.Context, d digest.Digest, longest time.Duration) (release func(), err error)

// Lock reserves d for another process, until [Store.Unlock] or for the time longest. Meanwhile, pushes of d to this
// process wait. Lock returns [blobstore.ErrPinned] at once if this process needs d or is removing it.
func (s *Store) Lock(d digest.Digest, longest time.Duration) error {
	if !s.names.lock(d, longest) {
		return fmt.Errorf("lock blob %s: %w", d, blobstore.ErrPinned)
	}
	return nil
}

// Unlock ends a Lock. It does nothing if the lock has ended already.
func (s *Store) Unlock(d digest.Digest) { s.names.unlock(d) }

// hold reserves d for this process until release is called. The returned context ends before the locks in other
// processes expire. If wait is set, hold waits until this process does not need d any more; otherwise it returns
// ErrPinned.
func (s *Store) hold(asked context.Context, d digest.Digest, wait bool, within time.Duration) (
	ctx context.Context, release func(), err error,
) {
	if !s.names.take(d, wait) {
		return nil, nil, blobstore.ErrPinned
	}
	if s.cfg.Others == nil {
		return asked, func() { s.names.release(d) }, nil
	}
	// Their timers start later than this one, and run twice as long.
	ctx, cancel := context.WithTimeoutCause(asked, within, errStalled)
	others, err := s.cfg.Others(ctx, d, 2*within)
	if err != nil {
		cancel()
		s.names.release(d)
		return nil, nil, err
	}
	return ctx, func() {
		others()
		cancel()
		s.names.release(d)
	}, nil
}

// A remoteLock is a lock of another process. The timer ends it.
type remoteLock struct{ timer *time.Timer }

// lock is take for another process. It never waits, so that two processes that want the same blob do not wait for
// each other.
func (l *blobLocks) lock(d digest.Digest, longest time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.taken[d] || l.pinned[d] > 0 {
		return false
	}
	y := new(remoteLock)
	y.timer = time.AfterFunc(longest, func() { l.endLock(d, y) })
	l.taken[d], l.otherLocks[d] = true, y
	return true
}

func (l *blobLocks) unlock(d digest.Digest) {
	l.mu.Lock()
	y := l.otherLocks[d]
	l.mu.Unlock()
	if y != nil {
		l.endLock(d, y)
	}
}

// endLock ends y, unless it has ended already.
func (l *blobLocks) endLock(d digest.Digest, y *remoteLock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.otherLocks[d] != y {
		return
	}
	y.timer.Stop()
	delete(l.otherLocks, d)
	delete(l.taken, d)
	l.changed.Broadcast()
}
