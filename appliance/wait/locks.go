package wait

import (
	"context"
	"math"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Locks has a lock for each key. A lock may be held during a request, because the wait for it ends with a context. The
// zero value is ready to use, and is safe for concurrent use.
type Locks[K comparable] struct {
	held sync.Map // from K to a chan struct{} that is closed on release
}

// Lock takes the lock of key. The caller must call unlock, unless Lock returns the error of ctx.
func (l *Locks[K]) Lock(ctx context.Context, key K) (unlock func(), err error) {
	for ctx.Err() == nil {
		if unlock, locked := l.LockOrWait(ctx, key); locked {
			return unlock, nil
		}
	}
	return nil, ctx.Err()
}

// LockOrWait takes the lock of key if it is free. Otherwise it waits until the holder unlocks or ctx ends, and returns
// without the lock.
func (l *Locks[K]) LockOrWait(ctx context.Context, key K) (unlock func(), locked bool) {
	found, taken := l.held.LoadOrStore(key, make(chan struct{}))
	released, _ := found.(chan struct{})
	if !taken {
		return func() {
			l.held.Delete(key)
			close(released)
		}, true
	}
	_ = Closed(ctx, released) // the caller checks ctx
	return nil, false
}

// A Mutex is a lock that may be held during a request. A wait for a [sync.Mutex] would stop the fake time of a test.
// The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

// Lock takes the lock.
func (m *Mutex) Lock() { m.slot() <- struct{}{} }

// TryLock takes the lock if it is free, and reports whether it did.
func (m *Mutex) TryLock() bool {
	select {
	case m.slot() <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock releases the lock.
func (m *Mutex) Unlock() { <-m.held }

// slot returns the channel that has an element while the lock is held.
func (m *Mutex) slot() chan<- struct{} {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	return m.held
}

// An RWMutex is to [sync.RWMutex] what [Mutex] is to [sync.Mutex]. Its readers never wait.
type RWMutex struct {
	once   sync.Once
	places *semaphore.Weighted // a reader takes one, and the writer all
}

// Lock waits for the readers, and takes the lock for writing. Meanwhile, no new reader gets it.
func (m *RWMutex) Lock() {
	_ = m.semaphore().Acquire(context.Background(), math.MaxInt64) // this context never ends
}

// Unlock releases the lock of the writer.
func (m *RWMutex) Unlock() { m.semaphore().Release(math.MaxInt64) }

// TryRLock takes the lock for reading unless a writer has it or waits for it, and reports whether it did.
func (m *RWMutex) TryRLock() bool { return m.semaphore().TryAcquire(1) }

// RUnlock releases the lock of a reader.
func (m *RWMutex) RUnlock() { m.semaphore().Release(1) }

func (m *RWMutex) semaphore() *semaphore.Weighted {
	m.once.Do(func() { m.places = semaphore.NewWeighted(math.MaxInt64) })
	return m.places
}

// Closed waits until ch is closed. It returns the error of ctx if that has ended.
func Closed(ctx context.Context, ch <-chan struct{}) error {
	select {
	case <-ch:
	case <-ctx.Done():
	}
	return ctx.Err()
}
