package meta

import (
	"slices"
	"sync"
)

// streamChangesMax is how many changes of image streams are remembered at least, if there were so many.
const streamChangesMax = 1 << 15

// A StreamChange is a change of an image stream: of its tags or of its object. It also means that the stream was
// created or deleted.
type StreamChange struct {
	Repo  RepoName
	Index uint64 // of the entry in the log
	New   bool   // the stream did not exist before
	Tag   Tag    // "" unless one tag has changed
}

// streamChanges remembers the changes of image streams since this process opened the database. They come from the log,
// so all nodes agree on their indexes.
type streamChanges struct {
	mu      sync.Mutex // guards the rest
	begin   uint64     // all changes after this index are known
	applied uint64
	last    map[RepoName]uint64 // the last change of each stream that has changed
	recent  []StreamChange      // the newest changes, in their order
	dropped uint64              // all changes after this index are in recent
	// rewritten is the index of the last transaction that has pruned histories or corrected their times. These are no
	// changes for watchers.
	rewritten uint64
}

// reset forgets all changes, because the state at an index was loaded.
func (s *streamChanges) reset(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begin = index
	s.applied = index
	s.dropped = index
	s.rewritten = index
	s.last = map[RepoName]uint64{}
	s.recent = nil
}

// add notes the changes of a transaction that was committed. applied is the index of its last entry.
func (s *streamChanges) add(changes []StreamChange, applied uint64, rewritten bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applied = applied
	if rewritten {
		s.rewritten = applied
	}
	for _, c := range changes {
		s.last[c.Repo] = c.Index
	}
	if s.recent = append(s.recent, changes...); len(s.recent) > 2*streamChangesMax {
		cut := len(s.recent) - streamChangesMax
		s.dropped = s.recent[cut-1].Index
		s.recent = slices.Clone(s.recent[cut:])
	}
}

// version returns [Stream.Version].
func (s *streamChanges) version(repo RepoName) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.last[repo], s.begin)
}

// StreamVersions returns the log index from which on this process knows all changes of image streams, and the index of
// the newest change that it can know.
func (db *DB) StreamVersions() (first, last uint64) {
	db.streams.mu.Lock()
	defer db.streams.mu.Unlock()
	return db.streams.begin, db.streams.applied
}

// StreamChanges returns the changes of image streams after a log index, in their order, and the index up to which it
// has all. It returns [ErrExpired] if some changes are not known any more. A change is known before [DB.Changed]
// announces it.
func (db *DB) StreamChanges(after uint64) (changes []StreamChange, last uint64, err error) {
	s := &db.streams
	s.mu.Lock()
	defer s.mu.Unlock()
	if after < s.dropped {
		return nil, s.applied, ErrExpired
	}
	return slices.Clone(s.sinceLocked(after)), s.applied, nil
}

// sinceLocked returns the recent changes after a log index.
func (s *streamChanges) sinceLocked(after uint64) []StreamChange {
	at, _ := slices.BinarySearchFunc(s.recent, after+1, func(c StreamChange, index uint64) int {
		return int(c.Index) - int(index)
	})
	return s.recent[at:]
}

// ChangedTags returns the tags of a stream whose histories have changed after a log index, perhaps with duplicates. If
// known is false, any tag may have changed.
func (db *DB) ChangedTags(repo RepoName, after uint64) (tags []Tag, known bool) {
	s := &db.streams
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case after < s.rewritten:
		return nil, false
	case s.last[repo] <= after:
		return nil, true
	case after < s.dropped:
		return nil, false
	}
	for _, c := range s.sinceLocked(after) {
		if c.Repo == repo && c.Tag != "" {
			tags = append(tags, c.Tag)
		}
	}
	return tags, true
}

// changeStream notes a change of the image stream that belongs to a repository. It sets the index.
func (c *commandTx) changeStream(s StreamChange) {
	if c.sums != nil && inStreams(s.Repo) {
		s.Index = c.entry
		c.sums.streams = append(c.sums.streams, s)
	}
}

// changeStreamTag is changeStream for a tag of a repository that exists.
func (c *commandTx) changeStreamTag(r repoID, t Tag) error {
	if c.sums == nil {
		return nil
	}
	rec, err := getRepo(c.tx, r)
	c.changeStream(StreamChange{Repo: RepoName(rec.Name), Tag: t})
	return err
}

// changeStreamObject is changeStream for an object that is written or deleted. isNew reports whether there was none.
func (c *commandTx) changeStreamObject(kind, name string, isNew bool) {
	if kind == StreamKind {
		listed := bucket(c.tx, bucketListed).Get([]byte(name)) != nil
		c.changeStream(StreamChange{Repo: RepoName(name), New: isNew && !listed})
	}
}
