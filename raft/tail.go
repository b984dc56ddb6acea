package raft

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"
)

// zeroLook is how many zeros after the last append mark the end of the log. A disk that loses data loses whole blocks.
// A crash may have left data further behind. That is noticed when the log gets there, because its checksum covers
// other data.
const zeroLook = 1 << 20

// A tailEnd is the last valid append of the last segment.
type tailEnd struct {
	syncedAppend
	remains bool // an interrupted or failed append follows
}

// tail finds the end of the last segment. It returns ErrDamaged if valid appends follow an invalid one, which then
// cannot be an interrupted append.
func (c logCheck) tail(s types.SegmentInfo) (end tailEnd, err error) {
	err = c.read(s, func(f *io.SectionReader) (err error) {
		if end.syncedAppend, err = lastCommit(f, s, c.upTo); err != nil {
			return err
		}
		rest, err := readUpTo(f, end.end, zeroLook)
		end.remains = !allZero(rest)
		if err != nil || !end.remains || end.last >= c.upTo {
			return err
		}
		if rest, err = readUpTo(f, end.end, f.Size()); err != nil {
			return err
		}
		for at := frameHead; at < len(rest); at += frameHead {
			if appendEnd(rest[at:], 0) > 0 {
				return corruptAfter(s, end.last)
			}
		}
		return nil
	})
	return end, err
}

// repairTail repairs the last segment, so that raft-wal can continue with it. raft-wal cannot handle two things that a
// crash or a full disk leaves. The first is a sealed segment without a successor, which it treats as closed for ever.
// The second is the remains of a failed append, which it may later read as an index or as entries.
//
// So repairTail cuts off the remains, and gives a sealed segment its successor. A crash during repairTail leaves the
// old state or the repaired one.
func repairTail(dir string, log checkedLog) error {
	list, good := log.list, log.tail
	if len(list.Segments) == 0 {
		return nil
	}
	tail := &list.Segments[len(list.Segments)-1]
	if good.remains {
		if err := cutTail(segmentPath(dir, *tail), good.end); err != nil {
			return fmt.Errorf("remove an interrupted append: %w", err)
		}
	}
	// A killed process may have left its last writes in the page cache only, and this one will acknowledge them.
	if err := errors.Join(syncFile(segmentPath(dir, *tail)), syncFile(filepath.Join(dir, metadb.FileName))); err != nil {
		return err
	}
	if good.sealed == 0 {
		return nil
	}
	next := types.SegmentInfo{
		ID: list.NextSegmentID, BaseIndex: good.last + 1, MinIndex: good.last + 1,
		Codec: tail.Codec, CreateTime: time.Now(), SizeLimit: tail.SizeLimit,
	}
	tail.SealTime = time.Now()
	tail.MaxIndex = good.last
	tail.IndexStart = good.sealed
	list.NextSegmentID++
	list.Segments = append(list.Segments, next)
	return segmentList{dir}.CommitState(list)
}

// cutTail replaces everything after end with zeros.
func cutTail(path string, end int64) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if err := f.Truncate(end); err != nil {
		return err
	}
	_ = allocate(f, size) // best effort; see segmentFS
	return nil
}

// syncFile makes a file durable, if it exists.
func syncFile(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
