package meta

import (
	"context"
	"fmt"
	"slices"
)

// Eviction frees space on the disks by removing blobs that can be fetched again. Every repository that has such a
// blob got it from another registry. The links become claims, as before the blob was fetched, and the next reader
// fetches it again. A push turns the links of its blobs into pushed ones; see commandTx.own. So no pushed content ever
// depends on another registry.

// evictLevel is the level that introduced evictions. It also introduced rules for other commands that distinguish
// pushed content from fetched content. These rules apply only after the first eviction, because an old log must give
// the same state.
const evictLevel = 5

// BeginEvictions makes later pushes distinguish pushed content from fetched content, so that pushed content is never
// evicted. If this is so already, it does nothing.
func (s *Store) BeginEvictions(ctx context.Context) error {
	var r clusterRecord
	err := s.view(func(tx *txn) (err error) {
		r, err = getCluster(tx)
		return err
	})
	if err == nil && r.level < evictLevel {
		err = s.propose(ctx, evict{s.stamp(""), nil}, nil)
	}
	if err != nil {
		return fmt.Errorf("begin evictions: %w", err)
	}
	return nil
}

// evicts reports whether evictions have begun.
func (c *commandTx) evicts() (bool, error) {
	r, err := c.cluster()
	return r.level >= evictLevel, err
}

// evict is the command behind [Store.Evict]. It turns links into claims, and moves the blobs to the trash.
type evict struct {
	stamp
	Blobs []uint64 `cbor:"4,keyasint"`
}

type evictReply struct {
	Blobs int64 `cbor:"1,keyasint"`
	Bytes int64 `cbor:"2,keyasint"`
}

// Evict removes the bytes of these blobs from all nodes. It returns the number and the size of the removed blobs,
// each counted once. The conditions are checked again when the command is applied. A blob stays if it was pushed, if
// a push refers to it, or if a client learned of it within the grace (I1, I3). The caller must call
// [DB.ApproveDeletion] first.
func (s *Store) Evict(ctx context.Context, ids []uint64) (blobs, bytes int64, err error) {
	for chunk := range slices.Chunk(ids, batch) {
		var reply evictReply
		if err := s.propose(ctx, evict{s.stamp(""), chunk}, &reply); err != nil {
			return blobs, bytes, fmt.Errorf("evict %d blobs: %w", len(ids), err)
		}
		blobs = blobs + reply.Blobs
		bytes = bytes + reply.Bytes
	}
	return blobs, bytes, nil
}

func (c *commandTx) evict(cmd *evict) (any, error) {
	if len(cmd.Blobs) > batchMax {
		return nil, ErrName
	}
	if err := c.members.load(c.tx); err != nil {
		return nil, err
	}
	if c.members.place != "" { // shared storage takes no room on the nodes
		return nil, ErrPlace
	}
	var reply evictReply
	for _, i := range cmd.Blobs {
		size, evicted, err := c.evictBlob(id(i))
		if err != nil {
			return nil, err
		}
		if evicted {
			reply.Blobs++
			reply.Bytes += size
		}
	}
	return reply, nil
}

func (c *commandTx) evictBlob(i id) (size int64, evicted bool, err error) {
	v := bucket(c.tx, bucketBlobs).Get(keyID(i))
	if v == nil {
		return 0, false, nil
	}
	rec, err := unpackBlob(v)
	if err != nil || rec.lease > c.now {
		return 0, false, err
	}
	from, foreign, err := foreignLinks(c.tx, i)
	if err != nil || !foreign {
		return 0, false, err
	}
	holders, err := c.members.living(c.tx, rec.holders)
	if err != nil || len(holders) == 0 {
		return 0, false, err
	}
	// the memory of the record is invalid after a write
	rec.holders = nil
	rec.packed = slices.Clone(rec.packed)
	if err := c.putBlob(i, rec); err != nil {
		return 0, false, err
	}
	for _, key := range from {
		link := source{sourceClaimed, key.at}.pack()
		if err := bucket(c.tx, bucketLinks).Put(keyLink(i, key.repo), link); err != nil {
			return 0, false, err
		}
	}
	// The blob stays known, and may be removed again before all nodes have deleted its bytes. So the trash item gets its
	// own id.
	c.state.LastID++
	return rec.size, true, c.discard(id(c.state.LastID), rec.packed, rec.size, holders)
}

// own turns the links of r to these blobs into pushed ones, because a push refers to them.
func (c *commandTx) own(r repoID, refs []id) error {
	if on, err := c.evicts(); err != nil || !on {
		return err
	}
	for _, i := range refs {
		if len(bucket(c.tx, bucketLinks).Get(keyLink(i, r))) == 0 {
			continue
		}
		c.touch(i)
		if err := bucket(c.tx, bucketLinks).Put(keyLink(i, r), nothing()); err != nil {
			return err
		}
	}
	return nil
}

// foreignLinks returns the origins of blob i in all repositories that link it. foreign is true if there are links and
// each of them has an origin.
func foreignLinks(tx *txn, i id) (from []originKey, foreign bool, err error) {
	for rest, v := range under(bucket(tx, bucketLinks), keyID(i)) {
		if len(v) == 0 {
			return nil, false, nil
		}
		s, err := unpackSource(v)
		if err != nil {
			return nil, false, err
		}
		r, _ := parseRepo(rest)
		from = append(from, originKey{r, s.origin})
	}
	return from, len(from) > 0, nil
}
