package raft

import (
	"cmp"
	"io"
	"iter"
	"slices"
	"time"

	hraft "github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// diskBlock is how many bytes one read error hides.
const diskBlock = 4096

// A salvagedEntry is an intact entry of a corrupt segment.
type salvagedEntry struct {
	index   uint64
	payload []byte
}

// A salvagedSegment is what is left of a segment.
type salvagedSegment struct {
	entries  []salvagedEntry // with rising indexes
	complete uint64          // last index of the last valid append
	readErr  error           // the last read error
	hidden   bool            // a read error may hide entries after the last one
}

// chain derives the list of segments, without IndexStart, from the names of the files. The newest comes first. It
// leaves out the segments that a truncation has replaced. The stored list only adds the names of missing files.
func (c logCheck) chain() (chain []types.SegmentInfo, err error) {
	all, err := segmentFiles(c.dir)
	if err != nil {
		return nil, err
	}
	list, err := readList(c.dir)
	if err != nil && !isCorrupt(err) {
		return nil, err
	}
	all = append(all, list.Segments...)
	slices.Reverse(all[:len(all)-len(list.Segments)]) // a rewritten segment has the same ID and a higher BaseIndex
	slices.SortStableFunc(all, func(a, b types.SegmentInfo) int { return cmp.Compare(b.ID, a.ID) })
	for _, f := range all {
		s := types.SegmentInfo{
			ID: f.ID, BaseIndex: f.BaseIndex, MinIndex: f.BaseIndex, Codec: wal.CodecBinaryV1, CreateTime: time.Now(),
		}
		if len(chain) > 0 {
			next := chain[len(chain)-1]
			if s.ID == next.ID || s.BaseIndex >= next.BaseIndex {
				continue
			}
			s.SealTime = time.Now()
			s.MaxIndex = next.BaseIndex - 1
		}
		chain = append(chain, s)
	}
	return chain, nil
}

// salvage finds the intact entries of a segment.
func (c logCheck) salvage(s types.SegmentInfo) (left salvagedSegment, err error) {
	upTo := c.upTo
	if isSealed(s) {
		upTo = s.MaxIndex
	}
	err = c.read(s, func(f *io.SectionReader) error {
		b := make([]byte, f.Size())
		unreadEnd := 0
		for at := 0; at < len(b); at += diskBlock {
			_, err := f.ReadAt(b[at:min(at+diskBlock, len(b))], int64(at))
			if isUnreadable(err) {
				left.readErr, unreadEnd = err, at+diskBlock
			} else if err != nil {
				return err
			}
		}
		end := left.search(b, s.BaseIndex, upTo)
		left.hidden = unreadEnd > end && upTo == noLimit
		return nil
	})
	return left, err
}

// search collects the entries from next to upTo that their own checksum or that of their append confirms. It returns
// the offset after the last one.
func (s *salvagedSegment) search(b []byte, next, upTo uint64) (end int) {
	validTo := appendEnd(b, segmentHeader)
	var e hraft.Log
	for at := segmentHeader; at < len(b); at = max(at+frameHead, end) {
		kind, size, ok := parseHead(b[at:])
		if !ok || kind != segment.FrameEntry || int(size) > len(b)-at-frameHead {
			continue
		}
		if at >= validTo {
			validTo = at + appendEnd(b[at:], 0)
		}
		payload := b[at+frameHead:][:size]
		err := decodeEntry(payload, &e)
		if at < validTo && e.Index <= upTo {
			s.complete = max(s.complete, e.Index)
		}
		if err == nil && (at < validTo || hasSum(&e)) && e.Index >= next && e.Index <= upTo {
			s.entries = append(s.entries, salvagedEntry{e.Index, payload})
			next, end = e.Index+1, at+frameHead+int(pad(size))
		}
	}
	return end
}

// suffix returns the entries without a gap that reach at least the index last, and the index of the first one. If the
// entry last is lost, they begin after it.
func (s *salvagedSegment) suffix(last uint64) (first uint64, entries []salvagedEntry) {
	from, _ := slices.BinarySearchFunc(s.entries, last+1, func(e salvagedEntry, index uint64) int {
		return cmp.Compare(e.index, index)
	})
	first = last + 1
	to := from
	for to < len(s.entries) && s.entries[to].index == first+uint64(to-from) {
		to++
	}
	for from > 0 && s.entries[from-1].index == first-1 {
		from--
		first--
	}
	return first, s.entries[from:to]
}

// entriesFrom returns the intact entries from an index on. An error only leaves a gap.
func (c logCheck) entriesFrom(index uint64) iter.Seq[*hraft.Log] {
	chain, _ := c.chain()
	chain = slices.DeleteFunc(chain, func(s types.SegmentInfo) bool { return isSealed(s) && s.MaxIndex < index })
	return func(yield func(*hraft.Log) bool) {
		for _, s := range slices.Backward(chain) {
			left, _ := c.salvage(s)
			for _, found := range left.entries {
				e := new(hraft.Log)
				if found.index >= index && decodeEntry(found.payload, e) == nil && !yield(e) {
					return
				}
			}
		}
	}
}

// intactPrefix returns a log in memory with the entries between the checkpoint and the first one that is lost.
func (c logCheck) intactPrefix() *hraft.InmemStore {
	log := hraft.NewInmemStore()
	next := c.checkpoint + 1
	for e := range c.entriesFrom(next) {
		if e.Index != next || log.StoreLog(e) != nil {
			break
		}
		next++
	}
	return log
}
