package meta

import (
	"context"
	"fmt"
	"slices"
)

// clearRemovedNodes empties the trash of removed nodes, because they will never report it as deleted. The trash of a
// node that is only offline stays.
func (gr *gcRun) clearRemovedNodes(ctx context.Context) error {
	gone, ids, err := gr.trashOfRemoved(ctx)
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(ids, batch) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := gr.store.propose(ctx, sweptBy{gr.store.stamp(""), chunk, gone}, nil); err != nil {
			return fmt.Errorf("empty trash of removed nodes: %w", err)
		}
	}
	return nil
}

// trashOfRemoved returns the trash that only removed nodes have not deleted, and one of these nodes. It reads nothing
// if no node was removed, or with shared storage.
func (gr *gcRun) trashOfRemoved(ctx context.Context) (gone NodeID, ids []uint64, err error) {
	err = gr.store.view(func(tx *txn) error {
		var m holderFilter
		if err := m.load(tx); err != nil || m.gone == 0 || m.place != "" {
			return err
		}
		n := 0
		for k, v := range under(bucket(tx, bucketTrash), nil) {
			if n++; n%4096 == 0 && ctx.Err() != nil {
				return ctx.Err()
			}
			i, rec, err := decodeTrash(k, v)
			if err != nil {
				return err
			}
			left, err := m.living(tx, rec.holders())
			if err != nil {
				return err
			}
			if len(left) == 0 {
				gone = rec.holders()[0]
				ids = append(ids, uint64(i))
			}
		}
		return nil
	})
	return gone, ids, err
}
