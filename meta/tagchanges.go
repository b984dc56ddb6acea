package meta

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
)

// A TagChange is an event in the history of a tag.
type TagChange struct {
	Repo RepoName
	Tag  Tag
	TagEvent
	Before digest.Digest // manifest of the tag before the change; "" if there was none, or if it is forgotten
}

// TagChanges returns the changes of all tags at or after since, oldest first. The changes of one tag keep their order.
// Times are in milliseconds, and many changes can have the same one. A later change never has an earlier time, but it
// can have the time of the last one.
//
// The result lacks what [DB.History] lacks: all but the last 100 changes of a tag, and tags whose grace has ended.
//
// index is the log index of the state that was read. A caller that has processed all changes passes it as after next
// time. Then TagChanges may leave out the tags that have not changed meanwhile. If after is 0 or too old, it reads at
// least one event of every tag.
func (db *DB) TagChanges(since time.Time, after uint64) (changes []TagChange, index uint64, err error) {
	err = db.view(func(tx *txn) error {
		at, err := getLogPosition(tx.Tx)
		if err != nil {
			return err
		}
		index = at.index
		for _, prefix := range db.changedHistories(after, index) {
			found, err := tagChanges(tx, prefix, since.UnixMilli())
			if err != nil {
				return err
			}
			changes = append(changes, found...)
		}
		return nil
	})
	slices.SortFunc(changes, func(a, b TagChange) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Repo, b.Repo), cmp.Compare(a.Tag, b.Tag),
			cmp.Compare(a.Generation, b.Generation))
	})
	return changes, index, err
}

// LastChange returns the present log index, and a time that no change up to this index exceeds. A caller that wants
// only later times can pass the index to [DB.TagChanges] as after.
func (db *DB) LastChange() (index uint64, at time.Time, err error) {
	err = db.view(func(tx *txn) error {
		position, err := getLogPosition(tx.Tx)
		if err != nil {
			return err
		}
		state, err := getState(tx)
		index, at = position.index, time.UnixMilli(state.Clock)
		return err
	})
	return index, at, err
}

// changedHistories returns key prefixes that cover all events which were added between two log indexes.
func (db *DB) changedHistories(after, upTo uint64) (prefixes [][]byte) {
	keys, known := db.content.between(after, upTo)
	if !known {
		return [][]byte{nil}
	}
	for k := range keys {
		if k.tag != "" {
			prefixes = append(prefixes, keyHistory(k.repo, k.tag))
		}
	}
	return prefixes
}

func tagChanges(tx *txn, prefix []byte, since int64) (changes []TagChange, err error) {
	var done, last []byte // tags: the older events of done do not matter; last has the newest item of changes
	events := bucket(tx, bucketHistory).Cursor()
	for k, v := events.Seek(prefix); k != nil && bytes.HasPrefix(k, prefix); k, v = events.Next() {
		if len(k) < 4+1+8 {
			return nil, fmt.Errorf("event %x: %w", k, ErrCorrupt)
		}
		of := k[:len(k)-8]
		if bytes.Equal(of, done) {
			continue
		}
		var rec eventRecord
		if err := decode(v, &rec); err != nil {
			return nil, err
		}
		if bytes.Equal(of, last) && rec.Change != changeDelete {
			changes[len(changes)-1].Before = unpackDigest(rec.Digest)
		}
		if rec.Time < since {
			done = of
			continue
		}
		r, _ := parseRepo(k[:4])
		repo, err := getRepo(tx, r)
		if err != nil {
			return nil, err
		}
		last = of
		changes = append(changes, TagChange{
			Repo: RepoName(repo.Name), Tag: Tag(of[4 : len(of)-1]),
			Generation: generationOf(k), Digest: unpackDigest(rec.Digest), Time: time.UnixMilli(rec.Time),
			Actor: rec.Actor, Change: rec.Change.change(),
		})
	}
	return changes, nil
}
