package raft

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"skerry.dev/skerry/blobstore/durable"
)

// A logRewrite repairs a log. It keeps the entries after the last lost one; earlier entries could never be replayed to
// the present anyway. It copies only from corrupt segments.
type logRewrite struct {
	logCheck
	first    uint64              // the repaired log has all entries from here on
	segments []types.SegmentInfo // of the repaired log
	files    map[uint64][]byte   // new content of segments, by ID
	readErr  error
}

// planRewrite prepares the repair of a log, and changes nothing. It returns ErrDamaged if an entry after the checkpoint
// is lost, and ErrBehind if the log was truncated after the checkpoint.
func (c logCheck) planRewrite() (*logRewrite, error) {
	chain, err := c.chain()
	if err != nil {
		return nil, err
	}
	r := &logRewrite{logCheck: c, first: c.reach + 1, files: map[uint64][]byte{}}
	for _, s := range chain {
		if err := r.prepend(s); err != nil {
			return nil, err
		}
		if r.first > s.BaseIndex {
			break
		}
	}
	switch {
	case r.first <= c.checkpoint+1, c.reach == 0 && c.isEmpty():
		return r, nil
	case len(chain) == 0 && c.checkpoint == 0, len(chain) > 0 && r.first == chain[len(chain)-1].BaseIndex:
		return nil, behind(r.first, c.checkpoint)
	case r.readErr != nil:
		return nil, fmt.Errorf("%w: entry %d is unreadable: %w", ErrDamaged, r.first-1, r.readErr)
	}
	return nil, fmt.Errorf("%w: entry %d is corrupt or missing, and the last checkpoint ends with entry %d",
		ErrDamaged, r.first-1, c.checkpoint)
}

func behind(first, checkpoint uint64) error {
	return fmt.Errorf("%w: the log starts with entry %d, but the state machine ends with %d", ErrBehind, first, checkpoint)
}

// isEmpty reports whether the log is known to have no entries. The BaseIndex of its only segment then has no meaning.
func (c logCheck) isEmpty() bool {
	chain, err := c.chain()
	if err != nil || len(chain) != 1 {
		return err == nil && len(chain) == 0
	}
	end, err := c.tail(chain[0])
	return err == nil && end.last < chain[0].BaseIndex
}

// prepend adds a segment, or its intact end, before the later ones.
func (r *logRewrite) prepend(s types.SegmentInfo) (err error) {
	if isSealed(s) {
		s.IndexStart, err = r.findIndex(s)
	} else {
		var end tailEnd
		if end, err = r.tail(s); err == nil && end.last < r.reach {
			err = corruptAfter(s, end.last)
		}
	}
	if isCorrupt(err) {
		s, err = r.copySuffix(s)
	}
	if err != nil {
		return err
	}
	r.first = s.BaseIndex
	if !isSealed(s) || s.BaseIndex <= s.MaxIndex {
		r.segments = slices.Insert(r.segments, 0, s)
	}
	return nil
}

// copySuffix prepares a segment with the intact end of s.
func (r *logRewrite) copySuffix(s types.SegmentInfo) (types.SegmentInfo, error) {
	left, err := r.salvage(s)
	if err != nil {
		return s, err
	}
	if left.hidden {
		return s, fmt.Errorf("%w: the end of %s is unreadable: %w", ErrDamaged, segment.FileName(s), left.readErr)
	}
	r.readErr = left.readErr
	last := s.MaxIndex
	if !isSealed(s) {
		last = max(s.BaseIndex-1, left.complete, r.reach)
	}
	first, entries := left.suffix(last)
	size := int64(roomMin)
	for _, e := range entries {
		size += int64(len(e.payload)) + 4*frameHead
	}
	if first <= r.checkpoint && isNoSpace(checkFreeSpace(r.dir, size)) { // copy only what is needed
		skip := min(r.checkpoint+1-first, uint64(len(entries)))
		first, entries = first+skip, entries[skip:]
	}
	s.BaseIndex, s.MinIndex = first, first
	r.files[s.ID], s.IndexStart = encodeSegment(s, entries)
	return s, nil
}

// apply writes the new segments, then the list, and then deletes the other segments. After a crash in between, the
// next check fails and the rewrite is repeated.
func (r *logRewrite) apply(segmentSize int) error {
	var list types.PersistentState
	for _, s := range r.segments {
		if content, changed := r.files[s.ID]; changed {
			if err := durable.WriteFile(segmentPath(r.dir, s), content, 0o600); err != nil {
				return err
			}
		}
		s.SizeLimit = uint32(segmentSize)
		list.Segments = append(list.Segments, s)
		list.NextSegmentID = s.ID + 1
	}
	return replaceList(r.dir, list)
}

// replaceList stores a list, and deletes the segments that are not in it, the oldest first.
func replaceList(dir string, list types.PersistentState) error {
	if err := (segmentList{dir}).CommitState(list); err != nil {
		return err
	}
	files, err := segmentFiles(dir)
	for _, f := range files {
		same := func(s types.SegmentInfo) bool { return s.ID == f.ID && s.BaseIndex == f.BaseIndex }
		if !slices.ContainsFunc(list.Segments, same) {
			err = errors.Join(err, os.Remove(segmentPath(dir, f)))
		}
	}
	return errors.Join(err, durable.SyncDir(dir))
}
