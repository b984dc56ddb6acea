package meta

import (
	"bytes"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
)

// TagInfo is the current state of a tag.
type TagInfo struct {
	Tag        Tag
	Digest     digest.Digest
	MediaType  string
	Size       int64     // size of the manifest in bytes
	Generation int64     // number of changes of the tag, beginning with 1
	Time       time.Time // of the last push
	Actor      string    // of the last push
}

// A tagRecord has the manifest of a tag and its last push. Released commands write the last change instead.
type tagRecord struct {
	id         id
	generation int64
	time       int64
	actor      string
}

func (r tagRecord) pack() []byte {
	p := packer{make([]byte, 0, 24+len(r.actor))}
	p.uint(uint64(r.id))
	p.uint(uint64(r.generation))
	p.time(r.time)
	p.string(r.actor)
	return p.b
}

func unpackTag(v []byte) (r tagRecord, err error) {
	u := unpacker{b: v}
	r = tagRecord{id(u.uint()), int64(u.uint()), u.time(), u.string()}
	if !u.ok() {
		return r, fmt.Errorf("tag record %x: %w", v, ErrCorrupt)
	}
	return r, nil
}

// unpackTagHead decodes only the id of the manifest and the time of the last push.
func unpackTagHead(v []byte) (i id, pushed time.Time, err error) {
	u := unpacker{b: v}
	i = id(u.uint())
	_ = u.uint()
	pushed = time.UnixMilli(u.time())
	if u.bad {
		return 0, pushed, fmt.Errorf("tag record %x: %w", v, ErrCorrupt)
	}
	return i, pushed, nil
}

// unpackTagID decodes only the id of the manifest.
func unpackTagID(v []byte) id {
	u := unpacker{b: v}
	return id(u.uint())
}

// getTag returns the record of a tag, or nil if there is none.
func getTag(tx *txn, r repoID, t Tag) []byte {
	var buf [4 + tagMax]byte
	return bucket(tx, bucketTags).Get(append(appendRepo(buf[:0], r), t...))
}

// findTag returns the record of a tag and the record of its manifest.
func findTag(tx *txn, repo RepoName, t Tag) (v []byte, key manifestKey, manifest []byte, err error) {
	r, err := findRepo(tx, repo)
	if err != nil {
		return nil, key, nil, err
	}
	if v = getTag(tx, r, t); v == nil {
		return nil, key, nil, ErrNotFound
	}
	key = manifestKey{r, unpackTagID(v)}
	if manifest = getManifest(tx, r, key.id); manifest == nil {
		return nil, key, nil, fmt.Errorf("tag %s:%s has no manifest: %w", repo, t, ErrCorrupt)
	}
	if tx.confirm && bucket(tx, bucketTagged).Get(keyTagged(r, key.id, t)) == nil {
		return nil, key, nil, errUnconfirmed
	}
	return v, key, manifest, nil
}

// ResolveTag returns the current state of a tag. It returns [ErrNotFound] if there is no such tag, and
// [ErrRepositoryUnknown] if there is no such repository.
func (db *DB) ResolveTag(repo RepoName, tag Tag) (info TagInfo, err error) {
	err = db.view(func(tx *txn) error {
		info, err = tagInfo(tx, repo, tag)
		return err
	})
	return info, err
}

func tagInfo(tx *txn, repo RepoName, tag Tag) (TagInfo, error) {
	v, _, manifest, err := findTag(tx, repo, tag)
	if err != nil {
		return TagInfo{}, err
	}
	return unpackTagInfo(tag, v, manifest)
}

// unpackTagInfo decodes the record of a tag and the record of its manifest.
func unpackTagInfo(tag Tag, v, manifest []byte) (TagInfo, error) {
	rec, err := unpackTag(v)
	if err != nil {
		return TagInfo{}, err
	}
	m, size, err := readManifest(manifest)
	return TagInfo{
		Tag: tag, Digest: m.Digest, MediaType: m.MediaType, Size: size,
		Generation: rec.generation, Time: time.UnixMilli(rec.time), Actor: rec.actor,
	}, err
}

// TagManifest returns the manifest of a tag in one transaction. Pulls use it most. It returns [ErrNotFound] if there
// is no such tag, and [ErrRepositoryUnknown] if there is no such repository.
func (db *DB) TagManifest(repo RepoName, tag Tag) (Manifest, error) {
	m, _, err := db.tagManifest(repo, tag, true)
	return m, err
}

// StatTag is [DB.TagManifest] without Payload, but with its size in bytes.
func (db *DB) StatTag(repo RepoName, tag Tag) (m Manifest, size int64, err error) {
	return db.tagManifest(repo, tag, false)
}

func (db *DB) tagManifest(repo RepoName, tag Tag, withPayload bool) (m Manifest, size int64, err error) {
	err = db.viewPull(func(tx *txn) error {
		_, key, manifest, err := findTag(tx, repo, tag)
		if err != nil {
			return err
		}
		m, size, err = db.loadManifest(tx, key, manifest, withPayload)
		addVerdict(tx, repo, key, &m)
		return err
	})
	return m, size, err
}

// Tags returns up to n tags that follow last, sorted bytewise. more reports whether others follow. The cost depends
// only on the length of the page. Tags returns [ErrRepositoryUnknown] if there is no such repository.
func (db *DB) Tags(repo RepoName, last string, n int) (tags []Tag, more bool, err error) {
	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		tags, more = page[Tag](bucket(tx, bucketTags), keyRepo(r), []byte(last), n)
		return nil
	})
	return tags, more, err
}

// mayTag returns an error if a push would move an immutable tag.
func (c *commandTx) mayTag(cmd putManifest) error {
	r, err := findRepo(c.tx, RepoName(cmd.Repo))
	if err != nil || len(cmd.Tags) == 0 {
		return nil // without a repository or tags, nothing can move
	}
	i, found := findID(c.tx, kindManifest, cmd.Digest)
	for _, t := range cmd.Tags {
		v := getTag(c.tx, r, Tag(t))
		if v == nil || found && unpackTagID(v) == i {
			continue
		}
		if err := c.mayMove(RepoName(cmd.Repo), Tag(t)); err != nil {
			return err
		}
	}
	return nil
}

// setTag moves a tag to manifest i, unless it has that manifest already.
func (c *commandTx) setTag(r repoID, t Tag, i id, packed []byte, how changeCode, actor string) error {
	generation := c.lastGeneration(r, t) + 1
	if v := getTag(c.tx, r, t); v != nil {
		old := unpackTagID(v)
		if old == i && c.revised && !c.followed {
			return c.pushAgain(r, t, v, actor)
		}
		if old == i {
			return nil
		}
		if err := bucket(c.tx, bucketTagged).Delete(keyTagged(r, old, t)); err != nil {
			return err
		}
	} else {
		c.state.Tags++
		if err := bucket(c.tx, bucketDropped).Delete(keyTag(r, t)); err != nil {
			return err
		}
	}
	rec := tagRecord{id: i, generation: generation, time: c.now, actor: actor}
	if c.revised && how == changeUndelete {
		var err error
		if rec.time, rec.actor, err = pushedBefore(c.tx, r, t, i); err != nil {
			return err
		}
	}
	if err := c.putTag(r, t, rec); err != nil {
		return err
	}
	if err := bucket(c.tx, bucketTagged).Put(keyTagged(r, i, t), nothing()); err != nil {
		return err
	}
	return c.addEvent(r, t, generation, eventRecord{Change: how, Digest: packed, Time: c.now, Actor: actor})
}

// putTag writes the record of a tag, and counts it.
func (c *commandTx) putTag(r repoID, t Tag, rec tagRecord) error {
	if err := c.countTag(r, getTag(c.tx, r, t), &rec); err != nil {
		return err
	}
	c.changeContent(r, t) // a repeated push has no event
	return bucket(c.tx, bucketTags).Put(keyTag(r, t), rec.pack())
}

// tagsOn returns the tags of manifest i.
func tagsOn(tx *txn, r repoID, i id) (tags []Tag) {
	for rest := range under(bucket(tx, bucketTagged), keyRepoID(r, i)) {
		tags = append(tags, Tag(bytes.Clone(rest)))
	}
	return tags
}
