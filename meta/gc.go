package meta

import (
	"bytes"
)

// Garbage collection consists of these commands:
//
//	GCBegin   begins an epoch. From now on, every command that refers to a blob or to
//	          the content of a manifest records its id in gp (change.protect).
//	(mark)    the collecting node reads m and g at or after that index, and proposes
//	Condemn   with everything unreferenced. It skips ids in gp, ids that were assigned
//	          after GCBegin, and blobs with a lease.
//	          CondemnLinks does the same for unneeded links of the blobs that stay.
//	GCEnd     empties gp.
//
// A reference is either older than GCBegin, and then the mark has seen it. Or it is newer, and then its id is in gp.
// So nothing with a reference is removed (I2, I3), in whatever order commands and mark happen. An unfinished epoch
// becomes invalid when another one begins.
//
// ExpireNow and CondemnNow are Expire and Condemn for [Collect.Now]. They ignore graces and leases, which exist for
// people and clients. They respect gp.

// batchMax limits the items of one command, and batch is how many are proposed at once. Each item may change several
// distant pages, and pushes wait for the transaction. A hundred items take about a megabyte and a few milliseconds.
const (
	batchMax = 1000
	batch    = 100
)

// gcBegin begins a collection and invalidates a running one.
type gcBegin struct{ stamp }

type gcBeginReply struct {
	Epoch   uint64 `cbor:"1,keyasint"`
	Ceiling uint64 `cbor:"2,keyasint"` // the collection ignores higher ids
}

func (c *commandTx) gcBegin(*gcBegin) (any, error) {
	c.state.Epoch = c.entry
	c.state.Ceiling = c.state.LastID
	_, err := emptied(c.tx, bucketBarrier)
	return gcBeginReply{c.state.Epoch, c.state.Ceiling}, err
}

// gcEnd ends a collection.
type gcEnd struct {
	stamp
	Epoch uint64 `cbor:"4,keyasint"`
}

func (c *commandTx) gcEnd(cmd *gcEnd) (any, error) {
	if c.state.Epoch != cmd.Epoch {
		return nil, ErrConflict
	}
	c.state.Epoch, c.state.Ceiling = 0, 0
	_, err := emptied(c.tx, bucketBarrier)
	return nil, err
}

// renewLeases extends the leases of blobs that clients have learned of.
type renewLeases struct {
	stamp
	IDs []uint64 `cbor:"4,keyasint"`
}

func (c *commandTx) renewLeases(cmd *renewLeases) (any, error) {
	if len(cmd.IDs) > batchMax {
		return nil, ErrName
	}
	for _, i := range cmd.IDs {
		if bucket(c.tx, bucketBlobs).Get(keyID(id(i))) == nil {
			continue
		}
		if err := c.renewLease(id(i), cmd.Grace); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// condemn removes what the mark of an epoch found unreferenced: blobs, and contents whose manifest no repository has.
type condemn struct {
	stamp
	Epoch    uint64   `cbor:"4,keyasint"`
	Blobs    []uint64 `cbor:"5,keyasint,omitempty"`
	Contents []uint64 `cbor:"6,keyasint,omitempty"`
	Held     []uint64 `cbor:"7,keyasint,omitempty"` // contents that one repository dropped, but another one has
}

type condemnReply struct {
	Blobs int64 `cbor:"1,keyasint"`
	Bytes int64 `cbor:"2,keyasint"`
}

func (c *commandTx) condemn(cmd *condemn) (any, error) {
	if cmd.Epoch == 0 || c.state.Epoch != cmd.Epoch {
		return nil, ErrConflict
	}
	if len(cmd.Blobs)+len(cmd.Contents)+len(cmd.Held) > batchMax {
		return nil, ErrName
	}
	var reply condemnReply
	for _, i := range cmd.Blobs {
		size, dropped, err := c.condemnBlob(id(i))
		if err != nil {
			return nil, err
		}
		if dropped {
			reply.Blobs++
			reply.Bytes += size
		}
	}
	for _, i := range cmd.Contents {
		if err := c.condemnContent(id(i)); err != nil {
			return nil, err
		}
	}
	for _, i := range cmd.Held {
		if c.spared(id(i)) {
			continue
		}
		if err := bucket(c.tx, bucketOrphans).Delete(keyID(id(i))); err != nil {
			return nil, err
		}
	}
	return reply, nil
}

// spared reports whether the mark of the epoch proves nothing about i.
func (c *commandTx) spared(i id) bool {
	return uint64(i) > c.state.Ceiling && !c.guard.noCeiling || bucket(c.tx, bucketBarrier).Get(keyID(i)) != nil
}

// condemnBlob removes a blob and its links, and moves its bytes to the trash.
func (c *commandTx) condemnBlob(i id) (size int64, dropped bool, err error) {
	v := bucket(c.tx, bucketBlobs).Get(keyID(i))
	if v == nil || c.spared(i) {
		return 0, false, nil
	}
	rec, err := unpackBlob(v)
	if err != nil || rec.lease > c.now && !c.hasty && !c.guard.noLease {
		return 0, false, err
	}
	packed := bytes.Clone(rec.packed)
	holders, err := c.members.living(c.tx, rec.holders)
	if err != nil {
		return 0, false, err
	}
	var repos []repoID
	for rest := range under(bucket(c.tx, bucketLinks), keyID(i)) {
		r, _ := parseRepo(rest)
		repos = append(repos, r)
	}
	for _, r := range repos {
		if err := c.unlink(i, r); err != nil {
			return 0, false, err
		}
	}
	c.touch(i)
	c.state.Blobs--
	c.state.BlobBytes -= rec.size
	if err := bucket(c.tx, bucketDigests).Delete(keyDigest(kindBlob, packed)); err != nil {
		return 0, false, err
	}
	if err := bucket(c.tx, bucketBlobs).Delete(keyID(i)); err != nil {
		return 0, false, err
	}
	return rec.size, true, c.discard(i, packed, rec.size, holders)
}

// condemnContent removes the content of a manifest that no repository has.
func (c *commandTx) condemnContent(i id) error {
	orphans := bucket(c.tx, bucketOrphans)
	packed := bytes.Clone(orphans.Get(keyID(i)))
	if packed == nil || c.spared(i) {
		return nil
	}
	for _, drop := range []struct {
		b   checksummedBucket
		key []byte
	}{
		{bucket(c.tx, bucketDigests), keyDigest(kindManifest, packed)},
		{bucket(c.tx, bucketContents), keyID(i)},
		{orphans, keyID(i)},
	} {
		if err := drop.b.Delete(drop.key); err != nil {
			return err
		}
	}
	return nil
}

// expire removes deleted manifests and tags after their grace.
type expire struct {
	stamp
	Graves [][]byte `cbor:"4,keyasint,omitempty"` // keys of bucketGraves
	Tags   [][]byte `cbor:"5,keyasint,omitempty"` // keys of bucketDropped
}

type expireReply struct {
	Manifests int64 `cbor:"1,keyasint"`
}

func (c *commandTx) expire(cmd *expire) (any, error) {
	if len(cmd.Graves)+len(cmd.Tags) > batchMax {
		return nil, ErrName
	}
	var reply expireReply
	for _, key := range cmd.Graves {
		expired, err := c.expireTombstone(key)
		if err != nil {
			return nil, err
		}
		if expired {
			reply.Manifests++
		}
	}
	for _, key := range cmd.Tags {
		if err := c.expireTag(key); err != nil {
			return nil, err
		}
	}
	return reply, nil
}

// expireTombstone removes a deleted manifest for good. Its content becomes an orphan, until the mark shows whether
// another repository has it.
func (c *commandTx) expireTombstone(key []byte) (bool, error) {
	r, i, ok := parseRepoID(key)
	if !ok {
		return false, nil
	}
	g, found, err := getTombstone(c.tx, r, i)
	if err != nil || !found || g.Until > c.now && !c.hasty {
		return false, err
	}
	rec, _, err := unpackManifestHead(g.Manifest)
	if err != nil {
		return false, err
	}
	if err := bucket(c.tx, bucketOrphans).Put(keyID(i), rec.packed); err != nil {
		return false, err
	}
	if err := c.protect(i); err != nil { // against the collection of another node
		return false, err
	}
	if err := bucket(c.tx, bucketVerdicts).Delete(key); err != nil {
		return false, err
	}
	if err := bucket(c.tx, bucketGraves).Delete(key); err != nil {
		return false, err
	}
	return true, c.forgetIfEmpty(r)
}

// expireTag removes a deleted tag and its history.
func (c *commandTx) expireTag(key []byte) error {
	if len(key) < 4 {
		return nil
	}
	r, _ := parseRepo(key[:4])
	t := Tag(key[4:])
	until, found := droppedUntil(c.tx, r, t)
	if !found || until > c.now && !c.hasty {
		return nil
	}
	if err := c.forgetEvents(r, t, c.lastGeneration(r, t)); err != nil {
		return err
	}
	if err := bucket(c.tx, bucketDropped).Delete(key); err != nil {
		return err
	}
	return c.forgetIfEmpty(r)
}
