package meta

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
)

// A Blob is a blob that a repository may read (I7).
type Blob struct {
	ID     uint64 // as in [BlobCopies]; only the lists of all blobs set it
	Digest digest.Digest
	Size   int64
	Lease  time.Time // if unreferenced, the blob is kept at least until then
	// Remote is set if the repository may read the blob only from another registry; see [DB.RemoteBlob].
	Remote bool
	// Fetched is set if the repository got the blob from another registry. The blob may be evicted when the disk is
	// full, because neither it nor a manifest that refers to it was pushed there.
	Fetched bool
}

// A blobRecord is a blob that the registry knows.
type blobRecord struct {
	size    int64
	created int64
	lease   int64
	holders []NodeID // nodes that have the blob durably, ascending
	packed  []byte   // its digest
}

func (r blobRecord) pack() []byte {
	p := packer{make([]byte, 0, 32+2*len(r.holders)+len(r.packed))}
	p.uint(uint64(r.size))
	p.time(r.created)
	p.time(r.lease)
	p.uint(uint64(len(r.holders)))
	for _, h := range r.holders {
		p.uint(uint64(h))
	}
	p.raw(r.packed)
	return p.b
}

// unpackBlob decodes a record. Its field packed is valid only within the transaction.
func unpackBlob(v []byte) (r blobRecord, err error) {
	u := unpacker{b: v}
	r.size = int64(u.uint())
	r.created = u.time()
	r.lease = u.time()
	if n := u.count(1); n > 0 {
		r.holders = make([]NodeID, n)
		for i := range r.holders {
			r.holders[i] = u.node()
		}
	}
	r.packed = u.digest()
	if !u.ok() {
		return r, fmt.Errorf("blob record %x: %w", v, ErrCorrupt)
	}
	return r, nil
}

// unpackBlobHead decodes only the fields that a pull needs.
func unpackBlobHead(v []byte) (size, lease int64, err error) {
	u := unpacker{b: v}
	size = int64(u.uint())
	_ = u.time()
	lease = u.time()
	if u.bad {
		return 0, 0, fmt.Errorf("blob record %x: %w", v, ErrCorrupt)
	}
	return size, lease, nil
}

func (r blobRecord) blob() Blob {
	return Blob{Digest: unpackDigest(r.packed), Size: r.size, Lease: time.UnixMilli(r.lease)}
}

// findID returns the id of a digest.
func findID(tx *txn, kind byte, packed []byte) (id, bool) {
	var buf [1 + packedMax]byte
	buf[0] = kind
	return parseID(bucket(tx, bucketDigests).Get(buf[:1+copy(buf[1:], packed)]))
}

func getBlob(tx *txn, i id) (blobRecord, error) {
	v := bucket(tx, bucketBlobs).Get(keyID(i))
	if v == nil {
		return blobRecord{}, fmt.Errorf("blob %d has no record: %w", i, ErrCorrupt)
	}
	return unpackBlob(v)
}

// linked reports whether repository r links blob i.
func linked(tx *txn, i id, r repoID) bool {
	return bucket(tx, bucketLinks).Get(keyLink(i, r)) != nil
}

// Blob returns the blob d if repo may read it. It returns [ErrNotFound] if repo has no link to d, and
// [ErrRepositoryUnknown] if there is no such repository.
func (db *DB) Blob(repo RepoName, d digest.Digest) (b Blob, err error) {
	var buf [packedMax]byte
	packed, err := appendDigest(buf[:0], d)
	if err != nil {
		return Blob{}, err
	}
	err = db.viewPull(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		i, ok := findID(tx, kindBlob, packed)
		if !ok {
			return ErrNotFound
		}
		link := bucket(tx, bucketLinks).Get(keyLink(i, r))
		if link == nil {
			return ErrNotFound
		}
		record := bucket(tx, bucketBlobs).Get(keyID(i))
		if tx.confirm && !bytes.HasSuffix(record, packed) {
			return errUnconfirmed
		}
		size, lease, err := unpackBlobHead(record)
		b = Blob{Digest: d, Size: size, Lease: time.UnixMilli(lease), Remote: claimed(link)}
		b.Fetched = len(link) > 0 && !b.Remote
		return err
	})
	return b, err
}

// BlobSources returns at most most repositories that have d, in the order of their creation. It is for a mount
// without a source.
func (db *DB) BlobSources(d digest.Digest, most int) (repos []RepoName, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return nil, err
	}
	err = db.view(func(tx *txn) error {
		i, ok := findID(tx, kindBlob, packed)
		if !ok {
			return nil
		}
		for rest, link := range under(bucket(tx, bucketLinks), keyID(i)) {
			if claimed(link) {
				continue
			}
			r, _ := parseRepo(rest)
			rec, err := getRepo(tx, r)
			if err != nil {
				return err
			}
			if repos = append(repos, RepoName(rec.Name)); len(repos) >= most {
				break
			}
		}
		return nil
	})
	return repos, err
}

// Known reports whether any repository knows d. [DB.HeldBy] reports whether a node should have its bytes.
func (db *DB) Known(d digest.Digest) (known bool, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return false, err
	}
	err = db.view(func(tx *txn) error {
		_, known = findID(tx, kindBlob, packed)
		return nil
	})
	return known, err
}

// linkBlob is the command behind [Store.LinkBlob].
type linkBlob struct {
	stamp
	Repo   string `cbor:"4,keyasint"`
	Digest []byte `cbor:"5,keyasint"`
	Size   int64  `cbor:"6,keyasint"`
	Node   NodeID `cbor:"7,keyasint"`
	Place  string `cbor:"8,keyasint,omitempty"` // shared storage of the blob; empty in the command linkBlob
}

// storeBlob is the command behind [Store.LinkBlob] if the nodes share their storage.
type storeBlob linkBlob

// LinkBlob records that this node has d durably, with size bytes, and that repo may read it. The bytes and the file
// name must be synced before. If the blob is known, its lease is renewed.
//
// LinkBlob returns [ErrConflict] if the blob is known with another size, and [ErrNode] if this node was removed from
// the cluster. It returns [ErrPlace] if the registry stores its blobs elsewhere than this node.
func (s *Store) LinkBlob(ctx context.Context, repo RepoName, d digest.Digest, size int64, actor string) error {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return err
	}
	c := linkBlob{s.stamp(actor), string(repo), packed, size, s.Self(), s.place()}
	if c.Place == "" {
		err = s.propose(ctx, c, nil)
	} else {
		err = s.propose(ctx, storeBlob(c), nil)
	}
	if err != nil {
		return fmt.Errorf("link blob %s in %s: %w", d, repo, err)
	}
	return nil
}

func (c *commandTx) storeBlob(cmd *storeBlob) (any, error) { return c.linkBlob((*linkBlob)(cmd)) }

func (c *commandTx) linkBlob(cmd *linkBlob) (any, error) {
	i, err := c.holdBlob(*cmd)
	if err != nil {
		return nil, err
	}
	r, err := c.ensureRepo(RepoName(cmd.Repo))
	if err != nil {
		return nil, err
	}
	return nil, c.link(i, r)
}

// holdBlob adds the node to the holders of the blob. If the blob is unknown, it is added.
func (c *commandTx) holdBlob(cmd linkBlob) (i id, err error) {
	if !validRepoName(cmd.Repo) || !validPacked(cmd.Digest) || cmd.Size < 0 {
		return 0, ErrName
	}
	if ok, err := c.members.alive(c.tx, cmd.Node); err != nil {
		return 0, err
	} else if !ok {
		return 0, ErrNode
	} else if cmd.Place != c.members.place {
		return 0, ErrPlace
	}
	i, known := findID(c.tx, kindBlob, cmd.Digest)
	rec := blobRecord{size: cmd.Size, created: c.now, packed: cmd.Digest}
	if known {
		if rec, err = getBlob(c.tx, i); err != nil {
			return 0, err
		}
		c.resize(&rec, cmd.Size)
		if rec.size != cmd.Size {
			return 0, ErrConflict
		}
	} else if err := c.newID(kindBlob, cmd.Digest, &i); err != nil {
		return 0, err
	} else {
		c.state.Blobs++
		c.state.BlobBytes += cmd.Size
	}
	if err := c.hold(&rec, cmd.Node); err != nil {
		return 0, err
	}
	rec.lease = max(rec.lease, c.now+cmd.Grace)
	return i, c.putBlob(i, rec)
}

// newID assigns the next id to a digest.
func (c *commandTx) newID(kind byte, packed []byte, i *id) error {
	c.state.LastID++
	*i = id(c.state.LastID)
	return bucket(c.tx, bucketDigests).Put(keyDigest(kind, packed), keyID(*i))
}

func (c *commandTx) putBlob(i id, rec blobRecord) error {
	c.touch(i)
	return appending(c.tx, bucketBlobs).Put(keyID(i), rec.pack())
}

// link allows r to read blob i. A running collection then keeps the blob.
func (c *commandTx) link(i id, r repoID) error { return c.linkFrom(i, r, source{}) }

// linkFrom is link with a source. A link can only improve: from claimed to fetched, and then to pushed.
func (c *commandTx) linkFrom(i id, r repoID, from source) error {
	if err := c.protect(i); err != nil {
		return err
	}
	old := bucket(c.tx, bucketLinks).Get(keyLink(i, r))
	link := from.pack()
	if bytes.Equal(old, link) && old != nil {
		return nil
	}
	if old != nil && !claimed(old) {
		if on, err := c.evicts(); err != nil || !on || from.state != sourcePushed {
			return err
		}
	}
	c.touch(i)
	linked := old != nil // the memory of old is invalid after the write
	if err := appending(c.tx, bucketLinks).Put(keyLink(i, r), link); err != nil || linked {
		return err
	}
	return c.countLinks(r, 1)
}

// renewLease extends the lease of blob i to the given grace from now.
func (c *commandTx) renewLease(i id, grace int64) error {
	rec, err := getBlob(c.tx, i)
	if err != nil || rec.lease >= c.now+grace {
		return err
	}
	rec.lease = c.now + grace
	return c.putBlob(i, rec)
}
