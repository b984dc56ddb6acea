package meta

import (
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
)

// historyMax is how many changes of a tag are kept; the oldest are dropped first.
const historyMax = 100

// A TagEvent is one change of a tag. It corresponds to an item of status.tags[].items in an ImageStream.
type TagEvent struct {
	Generation int64         // the number of the change in the history of the tag, from 1
	Digest     digest.Digest // manifest of the tag after the change; for a deletion, before it
	Time       time.Time     // when the tag was changed
	Actor      string        // who changed the tag
	Change     Change        // push, delete or undelete
	// Denied is Waiting, Failed or Blocked if pulls of the manifest are denied. Only the control API sets it.
	Denied string `json:"denied,omitempty"`
}

// A Change is the kind of a change of a tag.
type Change string

// The kinds of changes.
const (
	ChangePush     Change = "push"
	ChangeDelete   Change = "delete"
	ChangeUndelete Change = "undelete"
)

// A changeCode is the stored form of a Change.
type changeCode uint8

const (
	changePush changeCode = iota + 1
	changeDelete
	changeUndelete
)

func (c changeCode) change() Change {
	switch c {
	case changePush:
		return ChangePush
	case changeDelete:
		return ChangeDelete
	case changeUndelete:
		return ChangeUndelete
	}
	return ""
}

// An eventRecord is one change of a tag. It has the full digest, because it may outlive the manifest.
type eventRecord struct {
	Change changeCode `cbor:"1,keyasint"`
	Digest []byte     `cbor:"2,keyasint"`
	Time   int64      `cbor:"3,keyasint"`
	Actor  string     `cbor:"4,keyasint,omitempty"`
}

// History returns the last changes of a tag, newest first, at most 100. It includes tags that were deleted within the
// grace. It returns [ErrNotFound] if the tag has no history, and [ErrRepositoryUnknown] if the repository does not
// exist.
func (db *DB) History(repo RepoName, tag Tag) ([]TagEvent, error) {
	return db.RecentHistory(repo, tag, historyMax)
}

// RecentHistory is like [DB.History], but returns at most n changes.
func (db *DB) RecentHistory(repo RepoName, tag Tag, n int) (events []TagEvent, err error) {
	err = db.view(func(tx *txn) error {
		r, err := findRepo(tx, repo)
		if err != nil {
			return err
		}
		for generation, v := range history(tx, r, tag) {
			if len(events) == n {
				break
			}
			var rec eventRecord
			if err := decode(v, &rec); err != nil {
				return err
			}
			events = append(events, TagEvent{
				Generation: generation, Digest: unpackDigest(rec.Digest),
				Time: time.UnixMilli(rec.Time), Actor: rec.Actor, Change: rec.Change.change(),
			})
		}
		if len(events) == 0 {
			return ErrNotFound
		}
		return nil
	})
	return events, err
}

// history iterates over the generations and records of a tag's events, newest first.
func history(tx *txn, r repoID, t Tag) func(yield func(int64, []byte) bool) {
	return func(yield func(int64, []byte) bool) {
		for rest, v := range under(bucket(tx, bucketHistory), keyHistory(r, t)) {
			if len(rest) != 8 || !yield(generationOf(rest), v) {
				return
			}
		}
	}
}

// lastGeneration returns the generation of the newest event, or 0 without events.
func (c *commandTx) lastGeneration(r repoID, t Tag) int64 {
	for generation := range history(c.tx, r, t) {
		return generation
	}
	return 0
}

// lastEvent returns the newest event of a tag. The tag must have one.
func lastEvent(tx *txn, r repoID, t Tag) (rec eventRecord, err error) {
	for _, v := range history(tx, r, t) {
		err = decode(v, &rec)
		return rec, err
	}
	return rec, fmt.Errorf("tag %s has no history: %w", t, ErrCorrupt)
}

// addEvent writes an event to the history and, if necessary, to the outbox. It drops the oldest events.
func (c *commandTx) addEvent(r repoID, t Tag, generation int64, rec eventRecord) error {
	if err := c.addToOutbox(r, t, generation, rec); err != nil {
		return err
	}
	if err := c.changeStreamTag(r, t); err != nil {
		return err
	}
	c.changeContent(r, t)
	events := bucket(c.tx, bucketHistory)
	if err := events.Put(keyEvent(r, t, generation), encode(rec)); err != nil {
		return fmt.Errorf("history of tag %s: %w", t, err)
	}
	return c.forgetEvents(r, t, generation-historyMax)
}

// forgetEvents drops all events up to generation last.
func (c *commandTx) forgetEvents(r repoID, t Tag, last int64) error {
	if last < 1 {
		return nil
	}
	var old []int64
	for generation := range history(c.tx, r, t) {
		if generation <= last {
			old = append(old, generation)
		}
	}
	for _, generation := range old {
		if err := bucket(c.tx, bucketHistory).Delete(keyEvent(r, t, generation)); err != nil {
			return err
		}
	}
	return nil
}
