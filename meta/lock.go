package meta

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"
)

// A lockRecord has the holder of a lock and the end of the lock.
type lockRecord struct {
	Holder string `cbor:"1,keyasint"`
	Until  int64  `cbor:"2,keyasint"`
}

// takeLock is the command behind [Store.TakeLock].
type takeLock struct {
	stamp
	Name   string `cbor:"4,keyasint"`
	Holder string `cbor:"5,keyasint"`
	For    int64  `cbor:"6,keyasint"` // milliseconds
}

// TakeLock takes a lock for the duration d. The holder may take it again at any time to extend it. TakeLock returns
// [ErrConflict] while another holder has the lock, and [ErrName] if a name is empty or too long.
//
// A lock prevents two nodes from doing the same work. It does not stop a holder that continues after the lock has
// ended. The end is measured by the clock of the commands, which never goes back. So if a clock was ahead once, the
// lock of another holder lasts longer until time has caught up.
func (s *Store) TakeLock(ctx context.Context, name, holder string, d time.Duration) error {
	c := takeLock{s.stamp(""), name, holder, d.Milliseconds()}
	if err := s.propose(ctx, c, nil); err != nil {
		return fmt.Errorf("take lock %.255q: %w", name, err)
	}
	return nil
}

const (
	// lockedMax is how long a function may have a lock.
	lockedMax = 10 * time.Second
	// lockedPause is the time between two attempts to take a lock that another caller has.
	lockedPause = 20 * time.Millisecond
)

// Locked calls f while no other caller on any node is in a call of Locked with the same name. f sees all that earlier
// calls have changed, and must end with its context.
//
// The lock is a lease: it ends after lockedMax, even if f still runs. Commands do not check it, so a late command of a
// stalled f can apply while another caller has the lock. A write that must never do so needs its own condition.
func (s *Store) Locked(ctx context.Context, name string, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, lockedMax)
	defer cancel()
	holder := rand.Text()
	err := s.TakeLock(ctx, name, holder, lockedMax)
	for errors.Is(err, ErrConflict) {
		select {
		case <-ctx.Done():
			return err
		case <-time.After(lockedPause):
			err = s.TakeLock(ctx, name, holder, lockedMax)
		}
	}
	if err != nil {
		return err
	}
	defer func() { _ = s.DropLock(context.WithoutCancel(ctx), name, holder) }() // otherwise it ends by itself
	return f(ctx)
}

func (c *commandTx) takeLock(cmd *takeLock) (any, error) {
	if !within(cmd.Name, 1, lockNameMax) || !within(cmd.Holder, 1, lockHolderMax) || cmd.For < 0 || cmd.For > timeMax {
		return nil, ErrName
	}
	b := bucket(c.tx, bucketLocks)
	if v := b.Get([]byte(cmd.Name)); v != nil {
		var held lockRecord
		if err := decode(v, &held); err != nil {
			return nil, err
		}
		if held.Holder != cmd.Holder && held.Until > c.now {
			return nil, ErrConflict
		}
	}
	return nil, b.Put([]byte(cmd.Name), encode(lockRecord{cmd.Holder, c.now + cmd.For}))
}

// dropLock is the command behind [Store.DropLock].
type dropLock struct {
	stamp
	Name   string `cbor:"4,keyasint"`
	Holder string `cbor:"5,keyasint"`
}

// DropLock releases a lock. It returns [ErrNotFound] if holder does not have it.
func (s *Store) DropLock(ctx context.Context, name, holder string) error {
	if err := s.propose(ctx, dropLock{s.stamp(""), name, holder}, nil); err != nil {
		return fmt.Errorf("drop lock %.255q: %w", name, err)
	}
	return nil
}

func (c *commandTx) dropLock(cmd *dropLock) (any, error) {
	b := bucket(c.tx, bucketLocks)
	v := b.Get([]byte(cmd.Name))
	if v == nil {
		return nil, ErrNotFound
	}
	var held lockRecord
	if err := decode(v, &held); err != nil {
		return nil, err
	}
	if held.Holder != cmd.Holder {
		return nil, ErrNotFound
	}
	return nil, b.Delete([]byte(cmd.Name))
}
