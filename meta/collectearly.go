package meta

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
)

// Early limits a collection to the manifests that one actor has deleted. It ends their grace, the oldest first, until
// enough space is free, and removes only their blobs. If all of them do not free enough, it changes nothing.
type Early struct {
	Actor string
	Bytes int64           // to free; each blob counts once
	Spare []digest.Digest // blobs that must stay
}

// expireEarly is expireNow for manifests that the actor of the command has deleted. It skips the others.
type expireEarly struct {
	stamp
	Graves [][]byte `cbor:"4,keyasint,omitempty"` // keys of bucketGraves
}

func (c *change) expireEarly(cmd *expireEarly) (any, error) {
	if len(cmd.Graves) > batchMax {
		return nil, ErrName
	}
	var own [][]byte
	for _, key := range cmd.Graves {
		r, i, _ := parseRepoID(key) // expire skips an invalid key
		g, found, err := getTombstone(c.tx, r, i)
		if err != nil {
			return nil, err
		}
		if found && g.Actor == cmd.Actor {
			own = append(own, key)
		}
	}
	return c.expireNow(&expireNow{Graves: own})
}

// An earlyGrave is a deleted manifest whose grace may end early.
type earlyGrave struct {
	key      []byte
	deleted  int64
	children int
	refs     []id
}

// runEarly performs a collection with [Collect.Early].
func (c *collection) runEarly(ctx context.Context) error {
	if c.want.Unsure != nil {
		return nil
	}
	graves, err := c.chooseEarly(ctx)
	if err != nil || len(graves) == 0 {
		return err
	}
	if err := c.store.ApproveDeletion(ctx); err != nil {
		return err
	}
	if graves, err = c.chooseEarly(ctx); err != nil || len(graves) == 0 { // the approval may have taken minutes
		return err
	}
	for keys := range slices.Chunk(graves, batch) {
		var reply expireReply
		if err := c.store.propose(ctx, expireEarly{c.store.stamp(c.want.Early.Actor), keys}, &reply); err != nil {
			return fmt.Errorf("end grace: %w", err)
		}
		c.report.Manifests += reply.Manifests
	}
	// No later collection knows that the leases of these blobs do not count.
	return c.runEpoch(context.WithoutCancel(ctx))
}

// chooseEarly returns the keys of the deleted manifests whose grace must end, and sets c.only to the blobs that this
// frees.
func (c *collection) chooseEarly(ctx context.Context) (keys [][]byte, err error) {
	if err := c.hold(ctx); err != nil {
		return nil, err
	}
	err = c.store.view(func(tx *txn) error {
		if err := c.markNeeded(ctx, tx); err != nil {
			return err
		}
		graves, err := c.earlyGraves(tx)
		if err == nil {
			keys, err = c.takeEnough(tx, graves)
		}
		return err
	})
	return keys, err
}

// markNeeded marks the spared blobs, and those of the manifests that are not deleted.
func (c *collection) markNeeded(ctx context.Context, tx *txn) error {
	state, err := getState(tx)
	if err != nil {
		return err
	}
	spared, err := packDigests(c.want.Early.Spare)
	if err != nil {
		return err
	}
	c.marked = newBitmap(state.LastID)
	for _, packed := range spared {
		if i, known := findID(tx, kindBlob, packed); known {
			c.marked.set(i)
		}
	}
	if err := c.findPushing(tx); err != nil {
		return err
	}
	return c.markManifests(ctx, tx)
}

// earlyGraves returns the deleted manifests whose grace may end, the oldest first, and an index before its children. It
// marks the blobs of the others.
func (c *collection) earlyGraves(tx *txn) (all []earlyGrave, err error) {
	for k, v := range under(bucket(tx, bucketGraves), nil) {
		var g tombstone
		if err := decode(v, &g); err != nil {
			return nil, err
		}
		rec, err := unpackManifest(g.Manifest)
		if err != nil {
			return nil, err
		}
		if g.Actor == c.want.Early.Actor && !c.held.graves[string(k)] {
			all = append(all, earlyGrave{bytes.Clone(k), g.Time, len(rec.children), rec.refs})
			continue
		}
		for _, ref := range rec.refs {
			c.marked.set(ref)
		}
	}
	slices.SortStableFunc(all, func(a, b earlyGrave) int {
		return cmp.Or(cmp.Compare(a.deleted, b.deleted), cmp.Compare(b.children, a.children))
	})
	return all, nil
}

// takeEnough returns the keys of the first graves that free enough together, or none.
func (c *collection) takeEnough(tx *txn, graves []earlyGrave) (keys [][]byte, err error) {
	lastUser := map[id]int{}
	for n, g := range graves {
		for _, ref := range g.refs {
			lastUser[ref] = n
		}
	}
	c.only = map[id]bool{}
	var freed int64
	for n, g := range graves {
		for _, ref := range g.refs {
			rec, err := getBlob(tx, ref)
			if err != nil {
				return nil, err
			}
			if lastUser[ref] == n && !c.marked.has(ref) && len(rec.holders) > 0 && !c.counted(tx, ref, rec) {
				c.only[ref] = true
				freed += rec.size
			}
		}
		keys = append(keys, g.key)
		if freed >= c.want.Early.Bytes {
			return keys, nil
		}
	}
	return nil, nil
}

// outside reports whether an early collection must leave an unreferenced blob alone.
func (c *collection) outside(i id) bool { return c.want.Early != nil && !c.only[i] }
