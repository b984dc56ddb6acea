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
}

// reset forgets all changes, because the state at an index was loaded.
func (s *streamChanges) reset(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begin = index
	s.applied = index
	s.dropped = index
	s.last = map[RepoName]uint64{}
	s.recent = nil
}

// add notes the changes of a transaction that was committed. applied is the index of its last entry.
func (s *streamChanges) add(changes []StreamChange, applied uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applied = applied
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
	at, _ := slices.BinarySearchFunc(s.recent, after+1, func(c StreamChange, index uint64) int {
		return int(c.Index) - int(index)
	})
	return slices.Clone(s.recent[at:]), s.applied, nil
}

// changeStream notes a change of the image stream that belongs to a repository.
func (c *change) changeStream(repo RepoName, isNew bool) {
	if c.sums != nil && inStreams(repo) {
		c.sums.streams = append(c.sums.streams, StreamChange{repo, c.entry, isNew})
	}
}

// changeStreamOf is changeStream for the tags of a repository that exists.
func (c *change) changeStreamOf(r repoID) error {
	if c.sums == nil {
		return nil
	}
	rec, err := getRepo(c.tx, r)
	c.changeStream(RepoName(rec.Name), false)
	return err
}

// changeStreamObject is changeStream for an object that is written or deleted. isNew reports whether there was none.
func (c *change) changeStreamObject(kind, name string, isNew bool) {
	if kind == StreamKind {
		c.changeStream(RepoName(name), isNew && bucket(c.tx, bucketListed).Get([]byte(name)) == nil)
	}
}
