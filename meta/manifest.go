package meta

import (
	"bytes"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
)

// manifestMax is the size of the largest manifest, in bytes.
const manifestMax = 4 << 20

// A Manifest is a manifest in a repository. The caller may change Payload.
type Manifest struct {
	Digest       digest.Digest
	MediaType    string
	Payload      []byte
	ArtifactType string
	Subject      digest.Digest // "" if there is none
	Pushed       time.Time     // time of the first push
	Actor        string        // account of the first push

	Unpassed bool   // it needs a pass of the [Gate], and has none
	Failure  string // why it has failed the gate; "" unless it is Unpassed and has a [Verdict]
}

// A manifestRecord is a manifest in a repository. Its payload is stored once for all repositories, in bucketContents.
type manifestRecord struct {
	refs         []id   // blobs, ascending, without duplicates
	packed       []byte // its own digest
	size         int64  // of the payload
	mediaType    string
	artifactType string
	subject      []byte // packed; empty if there is none
	pushed       int64
	put          int64 // time of the last push; the pruner uses it as the age
	actor        string
	children     [][]byte // packed; bucketChildren records which of them exist
}

// pack encodes the record. The references come first, as increasing differences, because the collector reads them for
// every manifest.
func (r manifestRecord) pack() []byte {
	p := packer{make([]byte, 0, 128+4*len(r.refs)+len(r.actor)+packedMax*len(r.children))}
	p.uint(uint64(len(r.refs)))
	last := id(0)
	for _, i := range r.refs {
		p.uint(uint64(i - last))
		last = i
	}
	p.raw(r.packed)
	p.uint(uint64(r.size))
	code := mediaTypeCode(r.mediaType)
	p.uint(code)
	if code == 0 {
		p.string(r.mediaType)
	}
	p.string(r.artifactType)
	p.byte(0)
	if len(r.subject) > 0 {
		p.b[len(p.b)-1] = 1
		p.raw(r.subject)
	}
	p.time(r.pushed)
	p.time(r.put)
	p.string(r.actor)
	p.uint(uint64(len(r.children)))
	for _, child := range r.children {
		p.raw(child)
	}
	return p.b
}

// unpackManifestHead decodes everything except references and children. The children remain in u.
func unpackManifestHead(v []byte) (r manifestRecord, u unpacker, err error) {
	u = unpacker{b: v}
	for n := u.count(1); n > 0; n-- {
		u.uint()
	}
	r.packed, r.size = u.digest(), int64(u.uint())
	if code := u.uint(); code == 0 {
		r.mediaType = u.string()
	} else if r.mediaType = mediaTypeOf(code); r.mediaType == "" {
		u.fail()
	}
	r.artifactType = u.string()
	switch u.byte() {
	case 0:
	case 1:
		r.subject = u.digest()
	default:
		u.fail()
	}
	r.pushed = u.time()
	r.put = u.time()
	r.actor = u.string()
	if u.bad {
		return r, u, fmt.Errorf("manifest record %.200x: %w", v, ErrCorrupt)
	}
	return r, u, nil
}

// unpackManifest decodes a whole record. Its packed digests are valid only within the transaction.
func unpackManifest(v []byte) (manifestRecord, error) {
	r, u, err := unpackManifestHead(v)
	if err != nil {
		return r, err
	}
	if n := u.count(1 + 32); n > 0 {
		r.children = make([][]byte, 0, n)
		for ; n > 0; n-- {
			r.children = append(r.children, u.digest())
		}
	}
	if !u.ok() {
		return r, fmt.Errorf("manifest record %.200x: %w", v, ErrCorrupt)
	}
	r.refs, err = unpackRefs(v, nil)
	return r, err
}

// unpackRefs appends the references in a record to refs.
func unpackRefs(v []byte, refs []id) ([]id, error) {
	u := unpacker{b: v}
	last := id(0)
	for n := u.count(1); n > 0; n-- {
		last += id(u.uint())
		refs = append(refs, last)
	}
	if u.bad {
		return nil, fmt.Errorf("references of manifest record %.200x: %w", v, ErrCorrupt)
	}
	return refs, nil
}

// skimManifest checks a whole record and appends its references to refs. It checks everything, because the collector
// must not use a part of a damaged record.
func skimManifest(v []byte, refs []id) ([]id, error) {
	u := unpacker{b: v}
	last := id(0)
	for n := u.count(1); n > 0; n-- {
		last += id(u.uint())
		refs = append(refs, last)
	}
	u.digest()
	u.uint()
	if u.uint() == 0 {
		u.bytes(u.uint())
	}
	u.bytes(u.uint())
	if u.byte() != 0 {
		u.digest()
	}
	u.time()
	u.time()
	u.bytes(u.uint())
	for n := u.count(1 + 32); n > 0; n-- {
		u.digest()
	}
	if !u.ok() {
		return nil, fmt.Errorf("manifest record %.200x: %w", v, ErrCorrupt)
	}
	return refs, nil
}

// findManifest returns the id and the record of a manifest in a repository.
func findManifest(tx *txn, r repoID, packed []byte) (i id, v []byte, found bool) {
	i, found = findID(tx, kindManifest, packed)
	if !found {
		return 0, nil, false
	}
	v = getManifest(tx, r, i)
	return i, v, v != nil
}

// getManifest returns the record of a manifest, or nil if the repository does not have it.
func getManifest(tx *txn, r repoID, i id) []byte {
	var buf [maxIDKey]byte
	return bucket(tx, bucketManifests).Get(appendID(appendRepo(buf[:0], r), i))
}

// readManifest returns the manifest with the record v, without its payload.
func readManifest(v []byte) (m Manifest, size int64, err error) {
	rec, _, err := unpackManifestHead(v)
	if err != nil {
		return m, 0, err
	}
	m = Manifest{
		Digest: unpackDigest(rec.packed), MediaType: rec.mediaType, ArtifactType: rec.artifactType,
		Subject: unpackDigest(rec.subject), Pushed: time.UnixMilli(rec.pushed), Actor: rec.actor,
	}
	return m, rec.size, nil
}

// loadManifest is readManifest, with the verified payload if withPayload is true.
func (db *DB) loadManifest(tx *txn, key manifestKey, v []byte, withPayload bool) (Manifest, int64, error) {
	if !withPayload && !tx.confirm {
		return readManifest(v)
	}
	payload, err := db.verifier.payload(tx, key, v)
	if err != nil {
		return Manifest{}, 0, err
	}
	m, size, err := readManifest(v)
	if withPayload {
		m.Payload = append([]byte{}, payload...)
	}
	return m, size, err
}

// Manifest returns a manifest by its digest. It returns [ErrNotFound] if repo does not have it, and
// [ErrRepositoryUnknown] if there is no such repository. It returns [ErrManifestCorrupt] instead of a wrong payload.
func (db *DB) Manifest(repo RepoName, d digest.Digest) (Manifest, error) {
	m, _, err := db.manifest(repo, d, true)
	db.countMapped(len(m.Payload))
	return m, err
}

// StatManifest is [DB.Manifest] without Payload, but with its size in bytes.
func (db *DB) StatManifest(repo RepoName, d digest.Digest) (m Manifest, size int64, err error) {
	return db.manifest(repo, d, false)
}

func (db *DB) manifest(repo RepoName, d digest.Digest, withPayload bool) (m Manifest, size int64, err error) {
	var buf [packedMax]byte
	packed, err := appendDigest(buf[:0], d)
	if err != nil {
		return m, 0, err
	}
	err = db.viewPull(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		i, v, found := findManifest(tx, r, packed)
		if !found {
			return ErrNotFound
		}
		m, size, err = db.loadManifest(tx, manifestKey{r, i}, v, withPayload)
		if err == nil && (withPayload || tx.confirm) && m.Digest != d {
			return fmt.Errorf("%s@%s leads to %s: %w", repo, d, m.Digest, ErrCorrupt)
		}
		addVerdict(tx, repo, manifestKey{r, i}, &m)
		return err
	})
	return m, size, err
}

// insertManifest adds manifest i to repository r, with everything except its tags. referrer is its entry in the
// referrers of its subject.
func (c *commandTx) insertManifest(r repoID, i id, rec manifestRecord, referrer []byte) error {
	manifests := bucket(c.tx, bucketManifests)
	if !hasPrefix(manifests, keyRepo(r)) {
		if err := c.list(r); err != nil {
			return err
		}
	}
	if err := manifests.Put(keyRepoID(r, i), rec.pack()); err != nil {
		return err
	}
	c.state.Manifests++
	c.countPut(r, i, rec)
	c.changeContent(r, "")
	if err := c.setChildState(r, rec.packed, childPresent); err != nil {
		return err
	}
	return c.index(r, i, rec, referrer)
}

// removeManifest is the inverse of insertManifest. The tags must be removed before.
func (c *commandTx) removeManifest(r repoID, i id, rec manifestRecord) error {
	if err := c.unindex(r, i, rec); err != nil {
		return err
	}
	if err := c.setChildState(r, rec.packed, childSparse); err != nil {
		return err
	}
	manifests := bucket(c.tx, bucketManifests)
	if err := manifests.Delete(keyRepoID(r, i)); err != nil {
		return err
	}
	pulls, _ := getPulls(c.tx, keyPulled(r, pullDigest, i)) // a corrupt record must not prevent the deletion
	if pulls.last > c.now-latePullAge.Milliseconds() {
		c.noteLatePull(r, rec.packed, pulls.last)
	}
	if err := c.forgetPulls(keyPulled(r, pullManifest, i), keyPulled(r, pullDigest, i)); err != nil {
		return err
	}
	c.state.Manifests--
	c.countTake(r, i, rec)
	c.changeContent(r, "")
	if hasPrefix(manifests, keyRepo(r)) {
		return nil
	}
	return c.unlist(r)
}

// index adds a manifest to the referrers of its subject and to the parents of its children.
func (c *commandTx) index(r repoID, i id, rec manifestRecord, referrer []byte) error {
	children := bucket(c.tx, bucketChildren)
	for _, child := range rec.children {
		state := childSparse
		if _, _, found := findManifest(c.tx, r, child); found {
			state = childPresent
		} else if _, has, _ := unpackChild(children.Get(keyChild(r, child, i))); has {
			continue // its origin is known
		}
		if err := putNew(children, keyChild(r, child, i), []byte{state}); err != nil {
			return err
		}
	}
	if len(rec.subject) == 0 {
		return nil
	}
	return putNew(bucket(c.tx, bucketReferrers), keyReferrer(r, rec.subject, rec.packed), referrer)
}

// unindex is the inverse of index.
func (c *commandTx) unindex(r repoID, i id, rec manifestRecord) error {
	children := bucket(c.tx, bucketChildren)
	for _, child := range rec.children {
		if err := children.Delete(keyChild(r, child, i)); err != nil {
			return err
		}
	}
	if len(rec.subject) == 0 {
		return nil
	}
	return bucket(c.tx, bucketReferrers).Delete(keyReferrer(r, rec.subject, rec.packed))
}

// States of an index's child in bucketChildren: the repository has it, or the index is sparse. Every insert and
// remove updates the state, so that I2 can be checked against a record.
const (
	childPresent byte = iota
	childSparse
	childElsewhere // sparse, but an origin has it; its position in the repository's origins follows
)

// unpackChild decodes the state of a child. If an origin has the child, it returns the position of the origin.
func unpackChild(v []byte) (origin uint64, has bool, err error) {
	if len(v) == 0 || len(v) == 1 && v[0] <= childSparse {
		return 0, false, nil
	}
	u := unpacker{b: v}
	state, origin := u.byte(), u.uint()
	if !u.ok() || state != childElsewhere {
		return 0, false, fmt.Errorf("child %x: %w", v, ErrCorrupt)
	}
	return origin, true, nil
}

// pointChild records the origin of an index's child, unless the repository has the child.
func (c *commandTx) pointChild(r repoID, packed []byte, parent id, origin uint64) error {
	children := bucket(c.tx, bucketChildren)
	key := keyChild(r, packed, parent)
	if v := children.Get(key); len(v) == 0 || v[0] == childPresent {
		return nil
	}
	p := packer{[]byte{childElsewhere}}
	p.uint(origin)
	return putNew(children, key, p.b)
}

func keyChild(r repoID, packed []byte, parent id) []byte {
	return appendID(keySubject(r, packed), parent)
}

func keyReferrer(r repoID, subject, packed []byte) []byte {
	return append(keySubject(r, subject), packed...)
}

// setChildState sets the state of a child in every index of the repository that lists it.
func (c *commandTx) setChildState(r repoID, packed []byte, state byte) error {
	children := bucket(c.tx, bucketChildren)
	prefix := keySubject(r, packed)
	var keys [][]byte // collected first, because a bucket must not change while a cursor reads it
	for rest := range under(children, prefix) {
		keys = append(keys, append(bytes.Clone(prefix), rest...))
	}
	for _, k := range keys {
		if err := children.Put(k, []byte{state}); err != nil {
			return err
		}
	}
	return nil
}

// putNew writes a value only if it has changed, because every write copies a page.
func putNew(b checksummedBucket, key, value []byte) error {
	if old := b.Get(key); old != nil && bytes.Equal(old, value) {
		return nil
	}
	return b.Put(key, value)
}
