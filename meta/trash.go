package meta

import (
	"context"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
)

// A TrashItem is a blob whose bytes a node may delete. When it was removed, nothing referred to it (I3). The same
// digest may have been linked again under a new id, and the node may hold that blob. So the caller must check
// [DB.HeldBy] before it deletes the bytes. It must do so under the lock that prevents the digest from being
// published.
type TrashItem struct {
	ID     uint64
	Digest digest.Digest
	Size   int64
}

type trashRecord struct {
	Digest  []byte   `cbor:"1,keyasint"`
	Size    int64    `cbor:"2,keyasint"`
	Holders []NodeID `cbor:"3,keyasint,omitempty"` // not deleted there yet, ascending; empty for the first node
}

// holders returns the nodes that have not deleted the bytes yet.
func (r trashRecord) holders() []NodeID {
	if len(r.Holders) == 0 {
		return []NodeID{FirstNode}
	}
	return r.Holders
}

func decodeTrash(k, v []byte) (i id, rec trashRecord, err error) {
	i, ok := parseID(k)
	if err := decode(v, &rec); err != nil || !ok {
		return 0, rec, fmt.Errorf("trash item %x: %w", k, ErrCorrupt)
	}
	return i, rec, nil
}

// Trash returns removed blobs that node n held and has not deleted yet. It returns at most limit items with ids above
// after, sorted by id. They wait until the node has deleted them, or until the node is removed (I4).
//
// After a start, the caller must make a confirmed read before the first call. Otherwise the node could treat a blob
// as trash that it linked just before it stopped.
func (db *DB) Trash(n NodeID, after uint64, limit int) (items []TrashItem, err error) {
	err = db.view(func(tx *txn) error {
		var m holderFilter
		if ok, err := m.alive(tx, n); err != nil || !ok {
			return err
		}
		for k, v := range following(bucket(tx, bucketTrash), nil, keyID(id(after))) {
			if len(items) >= limit {
				return nil
			}
			i, rec, err := decodeTrash(k, v)
			if err != nil {
				return err
			}
			if m.holds(n, rec.holders()) {
				items = append(items, TrashItem{uint64(i), unpackDigest(rec.Digest), rec.Size})
			}
		}
		return nil
	})
	return items, err
}

// discard adds a blob to the trash of its holders. Only this committed entry allows a node to delete the bytes;
// without it they stay (I3). If the first node is the only holder, the entry has no holders.
func (c *commandTx) discard(i id, packed []byte, size int64, holders []NodeID) error {
	switch {
	case c.members.place != "": // any node may delete it
		holders = nil
	case len(holders) == 0: // the blob is lost, so there is nothing to delete
		return nil
	case len(holders) == 1 && holders[0] == FirstNode:
		holders = nil
	}
	return bucket(c.tx, bucketTrash).Put(keyID(i), encode(trashRecord{packed, size, holders}))
}

// swept is the command of the first node behind [Store.Swept].
type swept struct {
	stamp
	IDs []uint64 `cbor:"4,keyasint"`
}

// sweptBy is the command of all other nodes behind [Store.Swept]. It is also used for removed nodes.
type sweptBy struct {
	stamp
	IDs  []uint64 `cbor:"4,keyasint"`
	Node NodeID   `cbor:"5,keyasint"`
}

// Swept records that node n has deleted the bytes of these trash items, or keeps them because the blob is known
// again. An item is removed when no node has it any more. Unknown ids are ignored.
func (s *Store) Swept(ctx context.Context, n NodeID, ids []uint64) error {
	for chunk := range slices.Chunk(ids, batch) {
		var err error
		if n == FirstNode {
			err = s.propose(ctx, swept{s.stamp(""), chunk}, nil)
		} else {
			err = s.propose(ctx, sweptBy{s.stamp(""), chunk, n}, nil)
		}
		if err != nil {
			return fmt.Errorf("empty trash: %w", err)
		}
	}
	return nil
}

func (c *commandTx) swept(cmd *swept) (any, error) { return nil, c.sweep(FirstNode, cmd.IDs) }

func (c *commandTx) sweptBy(cmd *sweptBy) (any, error) { return nil, c.sweep(cmd.Node, cmd.IDs) }

// sweep removes n, and all removed nodes, from trash items.
func (c *commandTx) sweep(n NodeID, ids []uint64) error {
	if len(ids) > batchMax {
		return ErrName
	}
	trash := bucket(c.tx, bucketTrash)
	for _, i := range ids {
		key := keyID(id(i))
		v := trash.Get(key)
		if v == nil {
			continue
		}
		_, rec, err := decodeTrash(key, v)
		if err != nil {
			return err
		}
		left, err := c.members.living(c.tx, without(rec.holders(), n))
		if err != nil {
			return err
		}
		if c.members.place != "" { // with shared storage, one deletion is enough
			left = nil
		}
		if len(left) == 0 {
			err = trash.Delete(key)
		} else if len(left) < len(rec.holders()) {
			err = c.discard(id(i), rec.Digest, rec.Size, left)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
