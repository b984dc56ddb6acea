package meta

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Collect configures [Store.Collect].
type Collect struct {
	DryRun bool // report what would be removed, but change nothing
	// InUse reports what is in use; see [InUse]. Deleted content that is in use can be undeleted until it is not in use
	// any more. If nil, nothing is in use.
	InUse InUse
	// Unsure is the reason why it is unknown what is in use. If not nil, no grace ends.
	Unsure error
	// Now ends every grace and every lease, so that all unreferenced blobs are removed at once. It ignores [Store.Touch].
	// Collect returns [ErrLevel] if the cluster has a node with an older version.
	Now bool
	// Early, if not nil, is like Now for some manifests only. A dry run does not support it.
	Early *Early
	// Pushing are the repositories to which clients are pushing. With Now, unreferenced blobs of these repositories stay.
	Pushing []RepoName
	// On limits a dry run to the blobs of that node; 0 means all nodes.
	On NodeID
}

// A CollectReport has the result of a collection, or the expected one after a dry run.
type CollectReport struct {
	DryRun       bool          `json:"dryRun"`
	Now          bool          `json:"now,omitempty"`    // graces and leases were ignored
	Manifests    int64         `json:"manifests"`        // deleted manifests whose grace has ended
	InUse        int64         `json:"inUse"`            // deleted manifests that stay because they are in use
	Unsure       string        `json:"unsure,omitempty"` // why no grace has ended
	Blobs        int64         `json:"blobs"`            // removed blobs
	Bytes        int64         `json:"bytes"`
	Kept         int64         `json:"kept"`    // referenced blobs
	Waiting      int64         `json:"waiting"` // unreferenced blobs that stay for now
	WaitingBytes int64         `json:"waitingBytes"`
	Mark         time.Duration `json:"markNanoseconds"`
}

// Collect ends the grace of deleted manifests, marks the blobs that the remaining manifests refer to, and removes all
// others. Pushes and deletes continue meanwhile. An unreferenced blob that was touched gets a new lease instead; see
// [Store.Touch].
//
// After an error, nothing more is removed. Only one collection runs at a time: Collect returns [ErrConflict] if
// another one runs here, or if another node has started one.
func (s *Store) Collect(ctx context.Context, c Collect) (CollectReport, error) {
	if !s.collecting.TryLock() {
		return CollectReport{}, fmt.Errorf("collect: another collection runs: %w", ErrConflict)
	}
	defer s.collecting.Unlock()
	run := collection{store: s, want: c, report: CollectReport{DryRun: c.DryRun, Now: c.Now}}
	if c.Unsure != nil {
		run.report.Unsure = c.Unsure.Error()
	}
	var err error
	switch {
	case c.DryRun:
		err = run.dryRun(ctx)
	case c.Early != nil:
		run.want.Now = true
		s.touched.beginRun() // without done, so that the next collection still respects the touched blobs
		err = run.runEarly(ctx)
	default:
		s.touched.beginRun()
		if err = run.run(ctx); err == nil {
			s.touched.done()
		}
	}
	if err != nil {
		return run.report, fmt.Errorf("collect: %w", err)
	}
	return run.report, nil
}

// A collection is one run of Collect. Only one goroutine may use it.
type collection struct {
	store  *Store
	want   Collect
	report CollectReport
	held   held
	begun  gcBeginReply

	marked   bitmap
	pushing  map[repoID]bool // the repositories in want.Pushing
	only     map[id]bool     // with want.Early, the blobs that may be removed
	garbage  []garbage
	renew    []uint64 // touched blobs
	orphans  []uint64 // manifest contents that no repository has
	heldElse []uint64 // manifest contents that one repository dropped, but another one has
}

// garbage is an unreferenced blob whose lease has ended.
type garbage struct {
	id     uint64
	packed []byte
}

// dryRun makes the same decisions as run, but on one state of the database and without a barrier.
func (c *collection) dryRun(ctx context.Context) error {
	now := c.store.now().UnixMilli()
	if err := c.hold(ctx); err != nil {
		return err
	}
	graves, _, err := c.expired(ctx, now)
	if err != nil {
		return err
	}
	c.report.Manifests = int64(len(graves))
	err = c.store.view(func(tx *txn) error {
		state, err := getState(tx)
		if err != nil {
			return err
		}
		c.begun.Ceiling = state.LastID
		now = max(now, state.Clock)
		return c.decide(ctx, tx, now)
	})
	return err
}

// run performs the whole collection.
func (c *collection) run(ctx context.Context) error {
	if err := c.expire(ctx); err != nil {
		return err
	}
	if err := c.clearRemovedNodes(ctx); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return c.runEpoch(ctx)
}

// runEpoch removes the unreferenced blobs.
func (c *collection) runEpoch(ctx context.Context) error {
	s := c.store
	if err := s.propose(ctx, gcBegin{s.stamp("")}, &c.begun); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	err := c.sweep(ctx)
	if err != nil && s.corruption() != nil {
		return err
	}
	// End the epoch even after an error, so that pushes need not record their references any more. If this fails too, the
	// next collection ends the epoch.
	end := s.propose(context.WithoutCancel(ctx), gcEnd{s.stamp(""), c.begun.Epoch}, nil)
	if end != nil {
		end = fmt.Errorf("end: %w", end)
	}
	return errors.Join(err, end)
}

// sweep marks the references and removes what is unmarked.
func (c *collection) sweep(ctx context.Context) error {
	now := c.store.now().UnixMilli()
	// GCBegin has been applied here, so this read sees everything before it.
	if err := c.store.view(func(tx *txn) error { return c.decide(ctx, tx, now) }); err != nil {
		return fmt.Errorf("mark: %w", err)
	}
	if err := c.renewLeases(ctx); err != nil {
		return err
	}
	if err := c.confirm(ctx, now); err != nil {
		return err
	}
	for chunk := range slices.Chunk(c.garbage, batch) {
		if err := c.condemn(ctx, condemn{Blobs: c.untouched(chunk)}); err != nil {
			return err
		}
	}
	for ids := range slices.Chunk(c.orphans, batch) {
		if err := c.condemn(ctx, condemn{Contents: ids}); err != nil {
			return err
		}
	}
	for ids := range slices.Chunk(c.heldElse, batch) {
		if err := c.condemn(ctx, condemn{Held: ids}); err != nil {
			return err
		}
	}
	return nil
}

// confirm keeps only the garbage that is found again after the deletion was approved.
func (c *collection) confirm(ctx context.Context, now int64) error {
	if len(c.garbage)+len(c.orphans) == 0 {
		return nil
	}
	if err := c.store.ApproveDeletion(ctx); err != nil {
		return err
	}
	again := collection{store: c.store, want: c.want, begun: c.begun, only: c.only}
	if err := c.store.view(func(tx *txn) error { return again.decide(ctx, tx, now) }); err != nil {
		return fmt.Errorf("mark again: %w", err)
	}
	c.garbage = confirmed(c.garbage, again.garbage, func(g garbage) uint64 { return g.id })
	c.orphans = confirmed(c.orphans, again.orphans, func(i uint64) uint64 { return i })
	return nil
}

// renewLeases renews the leases of touched blobs.
func (c *collection) renewLeases(ctx context.Context) error {
	for ids := range slices.Chunk(c.renew, batch) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := c.store.propose(ctx, renewLeases{c.store.stamp(""), ids}, nil); err != nil {
			return fmt.Errorf("renew leases: %w", err)
		}
	}
	return nil
}

func (c *collection) condemn(ctx context.Context, cmd condemn) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	cmd.stamp = c.store.stamp("")
	cmd.Epoch = c.begun.Epoch
	var reply condemnReply
	if err := c.store.propose(ctx, c.either(cmd, condemnNow(cmd)), &reply); err != nil {
		return fmt.Errorf("condemn: %w", err)
	}
	c.report.Blobs += reply.Blobs
	c.report.Bytes += reply.Bytes
	return nil
}

// untouched leaves out the blobs that a client may have learned of since the mark.
func (c *collection) untouched(chunk []garbage) (ids []uint64) {
	for _, g := range chunk {
		if !c.clientMayKnow(unpackDigest(g.packed)) {
			ids = append(ids, g.id)
		}
	}
	return ids
}

// expire removes deleted manifests and tags whose grace has ended, unless they are in use.
func (c *collection) expire(ctx context.Context) error {
	if err := c.hold(ctx); err != nil {
		return err
	}
	if err := c.renewHeld(ctx); err != nil {
		return err
	}
	graves, tags, err := c.expired(ctx, c.store.now().UnixMilli())
	if err != nil || len(graves)+len(tags) == 0 {
		return err
	}
	if err := c.store.ApproveDeletion(ctx); err != nil { // the command checks each grace again
		return err
	}
	propose := func(cmd expire) error {
		cmd.stamp = c.store.stamp("")
		var reply expireReply
		if err := c.store.propose(ctx, c.either(cmd, expireNow(cmd)), &reply); err != nil {
			return fmt.Errorf("end grace: %w", err)
		}
		c.report.Manifests += reply.Manifests
		return nil
	}
	for keys := range slices.Chunk(graves, batch) {
		if err := propose(expire{Graves: keys}); err != nil {
			return err
		}
	}
	for keys := range slices.Chunk(tags, batch) {
		if err := propose(expire{Tags: keys}); err != nil {
			return err
		}
	}
	return nil
}

// ends reports whether the grace of a deleted item ends now. key is its key, until the end of its grace, and held the
// keys of items that are in use.
func (c *collection) ends(until, now int64, key []byte, held map[string]bool) bool {
	return (until <= now || c.want.Now) && c.want.Unsure == nil && !held[string(key)]
}

// expired returns the keys of the deleted manifests and tags whose grace ends now.
func (c *collection) expired(ctx context.Context, now int64) (graves, tags [][]byte, err error) {
	err = c.store.view(func(tx *txn) error {
		for k, v := range under(bucket(tx, bucketGraves), nil) {
			if err := ctx.Err(); err != nil {
				return err
			}
			var g tombstone
			if err := decode(v, &g); err != nil {
				return err
			}
			if c.ends(g.Until, now, k, c.held.graves) {
				graves = append(graves, bytes.Clone(k))
			}
		}
		for k, v := range under(bucket(tx, bucketDropped), nil) {
			u := unpacker{b: v}
			until := u.time()
			if !c.ends(until, now, k, c.held.tags) {
				continue
			}
			if stays, err := c.costsNothing(tx, k, until, now); err != nil {
				return err
			} else if !stays {
				tags = append(tags, bytes.Clone(k))
			}
		}
		return nil
	})
	return graves, tags, err
}

// decide marks the references of every manifest, including deleted ones within their grace. It then sorts the unmarked
// blobs. If a record cannot be read, it returns an error, because the references of that record would stay unmarked.
func (c *collection) decide(ctx context.Context, tx *txn, now int64) error {
	start := time.Now()
	c.marked = newBitmap(c.begun.Ceiling)
	if err := c.markManifests(ctx, tx); err != nil {
		return err
	}
	if err := c.markGraves(tx, now); err != nil {
		return err
	}
	if err := c.findPushing(tx); err != nil {
		return err
	}
	c.report.Mark = time.Since(start)
	if err := c.sortBlobs(ctx, tx, now); err != nil {
		return err
	}
	for k := range under(bucket(tx, bucketOrphans), nil) {
		i, _ := parseID(k)
		if c.marked.has(i) {
			c.heldElse = append(c.heldElse, uint64(i))
		} else {
			c.orphans = append(c.orphans, uint64(i))
		}
	}
	return nil
}

func (c *collection) markManifests(ctx context.Context, tx *txn) error {
	var refs []id
	n := 0
	for k, v := range under(bucket(tx, bucketManifests), nil) {
		if n++; n%4096 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		_, i, ok := parseRepoID(k)
		var err error
		if refs, err = skimManifest(v, refs[:0]); err != nil || !ok {
			return fmt.Errorf("manifest %x: %w", k, errors.Join(ErrCorrupt, err))
		}
		c.marked.set(i)
		for _, ref := range refs {
			c.marked.set(ref)
		}
	}
	return nil
}

// markGraves marks the references of deleted manifests that can be undeleted. In a dry run, expired ones still exist
// and must not mark anything.
func (c *collection) markGraves(tx *txn, now int64) error {
	var refs []id
	for k, v := range under(bucket(tx, bucketGraves), nil) {
		var g tombstone
		if err := decode(v, &g); err != nil {
			return err
		}
		if c.report.DryRun && c.ends(g.Until, now, k, c.held.graves) {
			continue
		}
		_, i, ok := parseRepoID(k)
		var err error
		if refs, err = skimManifest(g.Manifest, refs[:0]); err != nil || !ok {
			return fmt.Errorf("deleted manifest %x: %w", k, ErrCorrupt)
		}
		c.marked.set(i)
		for _, ref := range refs {
			c.marked.set(ref)
		}
	}
	return nil
}

// sortBlobs decides for each blob whether it stays, waits, gets a new lease or is removed.
func (c *collection) sortBlobs(ctx context.Context, tx *txn, now int64) error {
	s := c.store
	n := 0
	for k, v := range under(bucket(tx, bucketBlobs), nil) {
		if n++; n%4096 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		i, ok := parseID(k)
		if ok && c.marked.has(i) {
			c.report.Kept++
			continue
		}
		rec, err := unpackBlob(v)
		if err != nil || !ok {
			return fmt.Errorf("blob %x: %w", k, ErrCorrupt)
		}
		touched := c.counted(tx, i, rec)
		if touched && rec.lease < now+s.graceNow().Milliseconds()/2 {
			c.renew = append(c.renew, uint64(i))
		}
		switch {
		case touched || rec.lease > now && !c.want.Now || uint64(i) > c.begun.Ceiling || c.outside(i):
			c.report.Waiting++
			c.report.WaitingBytes += rec.size
		case c.report.DryRun && c.want.On != 0 && !slices.Contains(rec.holders, c.want.On):
		case c.report.DryRun:
			c.report.Blobs++
			c.report.Bytes += rec.size
		default:
			c.garbage = append(c.garbage, garbage{uint64(i), bytes.Clone(rec.packed)})
		}
	}
	return nil
}

// A bitmap has one bit for each id up to its ceiling.
type bitmap []uint64

func newBitmap(ceiling uint64) bitmap { return make(bitmap, ceiling/64+1) }

// set sets the bit of an id. It ignores ids above the ceiling, because the collection does not remove these.
func (b bitmap) set(i id) {
	if w := uint64(i) / 64; w < uint64(len(b)) {
		b[w] |= 1 << (i % 64)
	}
}

func (b bitmap) has(i id) bool {
	w := uint64(i) / 64
	return w < uint64(len(b)) && b[w]&(1<<(i%64)) != 0
}
