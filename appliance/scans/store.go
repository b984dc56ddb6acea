package scans

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/meta"
)

const layersDir, databasesDir, resultsDir, publishedFile = "layers", "databases", "results", "published"

// A resultSet is a set of results from one database. It is immutable.
type resultSet struct {
	Database database  `json:"database"`
	Version  string    `json:"version"`
	Matched  time.Time `json:"matched"` // the last match of all images

	segments []*results.Segment                   // the oldest first
	repos    map[*results.Segment][]meta.RepoName // see repositoriesOf
}

// resultSetFile is the content of publishedFile.
type resultSetFile struct {
	resultSet
	Segments []segmentName `json:"segments"`
	Readers  int           `json:"readers"` // the scan.ReaderVersion of the segments
}

type segmentName struct {
	Name string `json:"name"`
	Sum  uint32 `json:"sum"`
}

// lookUp returns the newest result of an image and the position of its segment, or nil and -1.
func (s *resultSet) lookUp(i image) (*results.Entry, int) {
	key := i.key()
	for at, segment := range slices.Backward(s.segments) {
		if entry := segment.Entry(key); entry != nil {
			return entry, at
		}
	}
	return nil, -1
}

// size returns the number of results.
func (s *resultSet) size() (n int) {
	for _, segment := range s.segments {
		n += segment.Len()
	}
	return n
}

// A store has the files of the scanning node. Only one goroutine may change it.
type store struct {
	dir string
	log *slog.Logger

	mu      sync.RWMutex // held for reading while a query uses the segments
	current *resultSet   // nil until it is loaded
	preview *resultSet   // usually nil; see preview.go
}

func (s *store) path(names ...string) string { return filepath.Join(s.dir, filepath.Join(names...)) }

// acquire returns the result set in force. Its files are kept until the caller calls done.
func (s *store) acquire() (e *resultSet, done func()) {
	s.mu.RLock()
	for s.current == nil {
		s.mu.RUnlock()
		s.load()
		s.mu.RLock()
	}
	return s.current, s.mu.RUnlock
}

// published returns the result set in force. Only the goroutine that changes the store may call it.
func (s *store) published() *resultSet {
	e, done := s.acquire()
	done()
	return e
}

// load reads the published result set. The images of a segment that cannot be read become pending.
func (s *store) load() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil {
		return
	}
	var p resultSetFile
	text, err := os.ReadFile(s.path(publishedFile))
	if err == nil {
		err = json.Unmarshal(text, &p)
	}
	if err != nil || !p.Database.valid() {
		p = resultSetFile{}
	}
	if p.Readers != scan.ReaderVersion { // the results may lack packages, so their images are pending
		p = resultSetFile{Database: p.Database}
	}
	for _, name := range p.Segments {
		segment, failed := results.Open(s.path(resultsDir, filepath.Base(name.Name)), name.Sum)
		if failed != nil {
			err = failed
			continue
		}
		p.segments = append(p.segments, segment)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("cannot read scan results, they are rebuilt", "err", err)
	}
	s.current = &p.resultSet
}

// prepare creates the directories.
func (s *store) prepare() error {
	for _, name := range []string{layersDir, databasesDir, resultsDir} {
		if err := os.MkdirAll(s.path(name), 0o700); err != nil {
			return fmt.Errorf("create the directory for scans: %w", err)
		}
	}
	return nil
}

// publish puts a result set into force. A crash leaves the old result set or the new one.
func (s *store) publish(e *resultSet) error {
	p := resultSetFile{resultSet: *e, Readers: scan.ReaderVersion}
	for _, segment := range e.segments {
		p.Segments = append(p.Segments, segmentName{filepath.Base(segment.Dir), segment.Sum})
	}
	text, err := json.Marshal(p)
	if err == nil {
		err = durable.WriteFile(s.path(publishedFile), text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("publish results: %w", err)
	}
	s.replace(e)
	return nil
}

// keepSegments removes the files of all segments that e lacks.
func (s *store) keepSegments(e *resultSet) {
	s.sweep(resultsDir, func(name string) bool {
		return slices.ContainsFunc(e.segments, func(kept *results.Segment) bool { return filepath.Base(kept.Dir) == name })
	})
}

// discard removes segments that were never published.
func discard(segments ...*results.Segment) {
	for _, segment := range segments {
		segment.Close()
		_ = os.RemoveAll(segment.Dir) // keepSegments removes what is left
	}
}

// replace waits for the running queries, and closes the segments that e lacks. If e is nil, the next use loads again.
func (s *store) replace(e *resultSet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil {
		for _, segment := range s.current.segments {
			if e == nil || !slices.Contains(e.segments, segment) {
				segment.Close()
			}
		}
	}
	s.current = e
}

// sweep removes the entries of a directory that are not kept. The next sweep repeats what fails.
func (s *store) sweep(dir string, keep func(name string) bool) {
	f, err := os.Open(s.path(dir))
	if err != nil {
		return
	}
	defer f.Close()
	for err == nil {
		var names []string
		names, err = f.Readdirnames(1024)
		for _, name := range slices.DeleteFunc(names, keep) {
			if err := os.RemoveAll(s.path(dir, name)); err != nil {
				s.log.Warn("cannot remove a file of scans", "err", err)
			}
		}
	}
}

// clear removes all files. It keeps the directory, which may be a mount point.
func (s *store) clear() {
	s.sweep("", func(name string) bool {
		return !slices.Contains([]string{publishedFile, layersDir, databasesDir, resultsDir}, name)
	})
	s.replace(nil)
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}
