package storage

import (
	"context"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

const (
	// replicasEvery is the least pause between two looks for new replicas.
	replicasEvery = 10 * time.Second
	// replicasPage is how many blobs are read in one transaction.
	replicasPage = 256
)

// replicaLoop looks for the blobs that the metadata newly expects on this disk, until ctx ends.
//
// A machine that is reverted with its memory does not start again, so nothing compares its disk. It catches up with a
// log in which it has stored the blobs of the lost days. One missing blob reveals that. Older blobs that have moved
// here in these days are left to [Store.sample].
func (s *Store) replicaLoop(ctx context.Context) error {
	// Each blob is looked for in two rounds, because its replicas are recorded a moment after it.
	seenOnce, _ := s.lastBlob() // after an error, all blobs count as new
	seenTwice := seenOnce
	for changed := s.Meta.Changed(); ; {
		select {
		case <-ctx.Done():
		case <-changed:
		}
		if !wait.Tick(ctx, replicasEvery) {
			return nil
		}
		changed = s.Meta.Changed()
		if s.Cluster.SingleNode() || s.DiskError() != nil {
			continue
		}
		found, last, err := s.lookForBlobsAfter(ctx, seenTwice)
		if err != nil { // the check of the disk reports it
			continue
		}
		if found.present < found.expected {
			s.Log.WarnContext(ctx, "new replicas are missing, comparing the disk", "blobs", found.expected-found.present)
			s.reconcile()
		}
		seenTwice, seenOnce = seenOnce, last
	}
}

// lookForBlobsAfter looks for the blobs of this node with IDs above after. It also returns the last ID.
func (s *Store) lookForBlobsAfter(ctx context.Context, after uint64) (f sampleResult, last uint64, err error) {
	self := s.Cluster.Self()
	for last = after; ctx.Err() == nil; {
		page, err := s.Meta.CopiesAfter(last, replicasPage)
		if err != nil || len(page) == 0 {
			return f, last, err
		}
		for _, c := range page {
			last = c.ID
			if !slices.Contains(c.Holders, self) {
				continue
			}
			if err := s.lookFor(c.Digest, &f); err != nil {
				return f, last, err
			}
		}
	}
	return f, last, ctx.Err()
}
