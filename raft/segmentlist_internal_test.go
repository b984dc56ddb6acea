package raft

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"
)

// commitList stores a list with this many segments, and reads it back.
func commitList(t *testing.T, dir string, segments uint64) {
	t.Helper()
	list := types.PersistentState{NextSegmentID: segments}
	for i := range segments {
		s := types.SegmentInfo{ID: i, BaseIndex: i + 1, MinIndex: i + 1, Codec: wal.CodecBinaryV1}
		if i+1 < segments {
			s.MaxIndex, s.SealTime = i+1, time.Unix(1, 0)
		}
		list.Segments = append(list.Segments, s)
	}
	if err := (segmentList{dir}).CommitState(list); err != nil {
		t.Fatal(err)
	}
	if got, err := readList(dir); err != nil || len(got.Segments) != len(list.Segments) {
		t.Fatalf("%d of %d segments: %v", len(got.Segments), segments, err)
	}
}

func TestListsOfAllSizesAreRead(t *testing.T) {
	dir := t.TempDir()
	for _, segments := range []uint64{0, 1, 5, 8, 30, 2000, 2001, 3, 100, 1, 0} { // inline, one page, overflow
		commitList(t, dir, segments)
	}
}

func TestFlippedBitThatIsAcceptedDoesNotHarmBbolt(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, metadb.FileName)
	commitList(t, dir, 1)
	commitList(t, dir, 2)
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for page := 0; page < len(intact); page += os.Getpagesize() {
		for at := page; at < page+160 && !allZero(intact[at:page+160]); at += 3 { // the headers
			b := slices.Clone(intact)
			b[at] ^= 1 << (at % 7)
			if _, err := listValue(b); err != nil {
				continue
			}
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
			commitList(t, dir, 3)
		}
	}
}
