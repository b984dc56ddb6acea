package blobstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"

	"github.com/opencontainers/go-digest"
)

// A Removal has the results of [Store.Remove] for one blob.
type Removal struct {
	Freed int64
	Err   error
}

// Remove deletes d durably and returns the number of freed bytes. It returns [ErrPinned] if the blob is pinned. If
// live returns true, the blob stays, and Remove returns 0. A missing blob is no error.
//
// Remove calls live while it holds the digest's lock, so that no commit or pin can happen between the answer and the
// deletion. live must not call this store. If live returns an error, the blob stays.
func (s *Store) Remove(_ context.Context, d digest.Digest, live func() (bool, error)) (freed int64, err error) {
	results := s.removeFromOneDirectory([]digest.Digest{d}, func(digest.Digest) (bool, error) { return live() })
	return results[0].Freed, results[0].Err
}

// RemoveAll is [Store.Remove] for many blobs. It yields the position and the result of each, after the removal is
// durable. Neighbours in the same directory share one sync, so the caller should sort the digests.
//
// If the caller stops at an error of a removal, no later blob was removed. If it stops elsewhere, later blobs of the
// same directory may be gone.
func (s *Store) RemoveAll(
	_ context.Context, all []digest.Digest, live func(digest.Digest) (bool, error),
) iter.Seq2[int, Removal] {
	return func(yield func(int, Removal) bool) {
		for at := 0; at < len(all); {
			for _, result := range s.removeFromOneDirectory(all[at:], live) {
				if !yield(at, result) {
					return
				}
				at++
			}
		}
	}
}

// removeFromOneDirectory removes the first blobs of all, and returns at least one result. It stops before a blob of
// another directory, and after any error but [ErrPinned].
func (s *Store) removeFromOneDirectory(all []digest.Digest, live func(digest.Digest) (bool, error)) []Removal {
	first, err := parseDigest(all[0])
	if err != nil {
		return []Removal{{Err: fmt.Errorf("remove blob: %w", err)}}
	}

	var results []Removal
	var unsynced []int // positions in results
	for at, d := range all {
		b, err := parseDigest(d)
		if err != nil || b.shard() != first.shard() {
			break
		}

		freed, gone, err := s.unlink(b, func() (bool, error) { return live(d) })
		if err != nil {
			err = fmt.Errorf("remove blob %s: %w", d, err)
		}
		results = append(results, Removal{freed, err})
		if gone {
			unsynced = append(unsynced, at)
		}
		if err != nil && !errors.Is(err, ErrPinned) {
			break
		}
	}
	if len(unsynced) == 0 {
		return results
	}

	if err := s.syncRemovals(first.shard()); err != nil {
		for _, at := range unsynced {
			results[at] = Removal{Err: fmt.Errorf("remove blob %s: %w", all[at], s.readError(err))}
		}
	}
	return results
}

// unlink is [Store.Remove] without the sync. gone is also true if the blob was missing.
func (s *Store) unlink(b blobName, live func() (bool, error)) (freed int64, gone bool, err error) {
	l := s.pins.lock(b)
	defer l.mu.Unlock()
	if l.count[b] > 0 {
		return 0, false, ErrPinned
	}
	switch known, err := live(); {
	case err != nil:
		return 0, false, fmt.Errorf("check whether it is in use: %w", err)
	case known:
		return 0, false, nil
	}
	if err := s.changeable(); err != nil {
		return 0, false, err
	}

	st, err := s.stat(b.path())
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = s.disk.remove(b.path())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, false, s.readError(err) // one bad file must not stop uploads
	}
	return st.Size, true, nil // 0 if the blob was missing
}
