package raft

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"skerry.dev/skerry/test/crash/point"
)

// A segmentList is the list of segments of raft-wal. The list has no checksum, but the segments confirm all that
// matters in it; see logCheck.
type segmentList struct{ dir string }

var _ types.MetaStore = segmentList{}

// Load implements types.MetaStore.
func (l segmentList) Load(string) (types.PersistentState, error) { return readList(l.dir) }

// CommitState implements types.MetaStore. It replaces a corrupt database. A crash before it, after an append that
// sealed a segment, leaves a sealed segment without a successor; see repairTail.
func (l segmentList) CommitState(list types.PersistentState) error {
	point.At("raft.before-rotate")
	_, err := readList(l.dir)
	if isCorrupt(err) {
		err = os.Remove(filepath.Join(l.dir, metadb.FileName))
	}
	if err != nil {
		return err
	}
	var db metadb.BoltMetaDB
	if _, err = db.Load(l.dir); err == nil {
		err = db.CommitState(list)
	}
	return errors.Join(err, db.Close())
}

// GetStable implements types.MetaStore. Such values are in the voteFile.
func (segmentList) GetStable([]byte) ([]byte, error) { return nil, errors.ErrUnsupported }

// SetStable implements types.MetaStore.
func (segmentList) SetStable(_, _ []byte) error { return errors.ErrUnsupported }

// Close implements types.MetaStore.
func (segmentList) Close() error { return nil }

// readList reads the list of segments in dir. It returns ErrDamaged if the list contradicts itself.
func readList(dir string) (list types.PersistentState, err error) {
	b, err := os.ReadFile(filepath.Join(dir, metadb.FileName))
	if errors.Is(err, fs.ErrNotExist) {
		return list, nil
	}
	if err != nil {
		return list, err
	}
	value, err := listValue(b)
	if err == nil && value != nil {
		err = json.Unmarshal(value, &list)
	}
	if err == nil && !consistent(list) {
		err = errors.New("invalid list of segments")
	}
	if err != nil {
		return types.PersistentState{}, fmt.Errorf("%w: %s: %w", ErrDamaged, metadb.FileName, err)
	}
	return list, nil
}

// consistent reports whether raft-wal can have written a list.
func consistent(list types.PersistentState) bool {
	for i, s := range list.Segments {
		if s.Codec != wal.CodecBinaryV1 || s.BaseIndex == 0 || s.MinIndex < s.BaseIndex {
			return false
		}
		if i == len(list.Segments)-1 {
			return !isSealed(s) && s.MaxIndex == 0 && s.ID+1 == list.NextSegmentID
		}
		next := list.Segments[i+1]
		continues := next.ID > s.ID && next.BaseIndex == s.MaxIndex+1 && next.MinIndex == next.BaseIndex
		if !continues || !isSealed(s) || s.MinIndex > s.MaxIndex {
			return false
		}
	}
	return true
}

func isSealed(s types.SegmentInfo) bool { return !s.SealTime.IsZero() }

// segmentFiles returns ID and BaseIndex of the segments in dir, whether they are listed or not.
func segmentFiles(dir string) (found []types.SegmentInfo, err error) {
	files, err := os.ReadDir(dir)
	for _, f := range files {
		var s types.SegmentInfo
		_, invalid := fmt.Sscanf(f.Name(), "%020d-%016x.wal", &s.BaseIndex, &s.ID)
		if invalid == nil && s.BaseIndex > 0 && segment.FileName(s) == f.Name() {
			found = append(found, s)
		}
	}
	return found, err
}

func segmentPath(dir string, s types.SegmentInfo) string {
	return filepath.Join(dir, segment.FileName(s))
}
