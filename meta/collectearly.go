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

func (c *commandTx) expireEarly(cmd *expireEarly) (any, error) {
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

// An earlyTombstone is a deleted manifest whose grace may end early.
type earlyTombstone struct {
	key      []byte
	deleted  int64
	children int
	refs     []id
}

// runEarly performs a collection with [Collect.Early].
func (gr *gcRun) runEarly(ctx context.Context) error {
	if gr.want.Unsure != nil {
		return nil
	}
	graves, err := gr.chooseEarly(ctx)
	if err != nil || len(graves) == 0 {
		return err
	}
	if err := gr.store.ApproveDeletion(ctx); err != nil {
		return err
	}
	if graves, err = gr.chooseEarly(ctx); err != nil || len(graves) == 0 { // the approval may have taken minutes
		return err
	}
	for keys := range slices.Chunk(graves, batch) {
		var reply expireReply
		if err := gr.store.propose(ctx, expireEarly{gr.store.stamp(gr.want.Early.Actor), keys}, &reply); err != nil {
			return fmt.Errorf("end grace: %w", err)
		}
		gr.report.Manifests += reply.Manifests
	}
	// No later collection knows that the leases of these blobs do not count.
	return gr.runEpoch(context.WithoutCancel(ctx))
}

// chooseEarly returns the keys of the deleted manifests whose grace must end, and sets gr.only to the blobs that this
// frees.
func (gr *gcRun) chooseEarly(ctx context.Context) (keys [][]byte, err error) {
	if err := gr.hold(ctx); err != nil {
		return nil, err
	}
	err = gr.store.view(func(tx *txn) error {
		defer gr.store.long.begin()()
		if err := gr.markNeeded(ctx, tx); err != nil {
			return err
		}
		graves, err := gr.earlyTombstones(tx)
		if err == nil {
			keys, err = gr.takeEnough(tx, graves)
		}
		return err
	})
	return keys, err
}

// markNeeded marks the spared blobs, and those of the manifests that are not deleted.
func (gr *gcRun) markNeeded(ctx context.Context, tx *txn) error {
	state, err := getState(tx)
	if err != nil {
		return err
	}
	spared, err := packDigests(gr.want.Early.Spare)
	if err != nil {
		return err
	}
	gr.marked = newBitmap(state.LastID)
	for _, packed := range spared {
		if i, known := findID(tx, kindBlob, packed); known {
			gr.marked.set(i)
		}
	}
	if err := gr.findPushing(tx); err != nil {
		return err
	}
	return gr.markManifests(ctx, tx)
}

// earlyTombstones returns the deleted manifests whose grace may end, the oldest first, and an index before its
// children. It marks the blobs of the others.
func (gr *gcRun) earlyTombstones(tx *txn) (all []earlyTombstone, err error) {
	for k, v := range under(bucket(tx, bucketGraves), nil) {
		var g tombstone
		if err := decode(v, &g); err != nil {
			return nil, err
		}
		rec, err := unpackManifest(g.Manifest)
		if err != nil {
			return nil, err
		}
		if g.Actor == gr.want.Early.Actor && !gr.held.graves[string(k)] {
			all = append(all, earlyTombstone{bytes.Clone(k), g.Time, len(rec.children), rec.refs})
			continue
		}
		for _, ref := range rec.refs {
			gr.marked.set(ref)
		}
	}
	slices.SortStableFunc(all, func(a, b earlyTombstone) int {
		return cmp.Or(cmp.Compare(a.deleted, b.deleted), cmp.Compare(b.children, a.children))
	})
	return all, nil
}

// takeEnough returns the keys of the first graves that free enough together, or none.
func (gr *gcRun) takeEnough(tx *txn, graves []earlyTombstone) (keys [][]byte, err error) {
	lastUser := map[id]int{}
	for n, g := range graves {
		for _, ref := range g.refs {
			lastUser[ref] = n
		}
	}
	gr.only = map[id]bool{}
	var freed int64
	for n, g := range graves {
		for _, ref := range g.refs {
			rec, err := getBlob(tx, ref)
			if err != nil {
				return nil, err
			}
			if lastUser[ref] == n && !gr.marked.has(ref) && len(rec.holders) > 0 && !gr.clientMayRelyOn(tx, ref, rec) {
				gr.only[ref] = true
				freed += rec.size
			}
		}
		keys = append(keys, g.key)
		if freed >= gr.want.Early.Bytes {
			return keys, nil
		}
	}
	return nil, nil
}

// exemptFromEarly reports whether an early collection must leave an unreferenced blob alone.
func (gr *gcRun) exemptFromEarly(i id) bool { return gr.want.Early != nil && !gr.only[i] }
