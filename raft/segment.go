package raft

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	hraft "github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// The format of the segment files is defined by raft-wal: a header, followed by frames. Each frame has a head of 8
// bytes (type, three unused bytes, length or checksum) and is padded to a multiple of 8. An append consists of entry
// frames, an index frame if the segment is full, and a commit frame. The commit frame has the checksum of everything
// since the previous commit frame.
const (
	segmentMagic  = 0x58eb6b0d
	segmentHeader = 32
	frameHead     = 8
)

// A syncedAppend is an append that reached the disk.
type syncedAppend struct {
	end    int64  // offset after its commit frame
	last   uint64 // index of the last entry up to here; the first index minus one if there is none
	sealed uint64 // offset of the index, if this append sealed the segment
}

// lastCommit reads a segment up to the first append that is invalid or has entries after upTo. It returns the append
// before. It returns ErrDamaged if a valid append has an invalid entry.
func lastCommit(f io.Reader, info types.SegmentInfo, upTo uint64) (syncedAppend, error) {
	r := frameReader{r: bufio.NewReaderSize(f, 1<<18)}
	good := syncedAppend{last: info.BaseIndex - 1}
	if !bytes.Equal(r.read(segmentHeader), encodeHeader(info)) {
		return good, r.err
	}
	var e hraft.Log
	for next, valid := good, true; good.sealed == 0 && next.last <= upTo; {
		switch kind, payload := r.next(); kind {
		case segment.FrameEntry:
			next.last++
			valid = valid && decodeEntry(payload, &e) == nil && e.Index == next.last
		case segment.FrameIndex:
			next.sealed = uint64(r.at) - uint64(pad(uint32(len(payload))))
		case segment.FrameCommit:
			if !valid {
				return good, corruptAfter(info, good.last)
			}
			next.end = r.at
			good = next
		default:
			return good, r.err
		}
	}
	return good, nil
}

func corruptAfter(info types.SegmentInfo, index uint64) error {
	return fmt.Errorf("%w: %s is corrupt after entry %d", ErrDamaged, segment.FileName(info), index)
}

// frameReader reads one frame after the other and verifies the checksum of each append.
type frameReader struct {
	r   io.Reader
	buf []byte
	sum uint32 // since the last commit
	at  int64  // offset
	err error  // of the disk
}

// next returns the next frame, or segment.FrameInvalid. The payload is valid until the next call.
func (f *frameReader) next() (kind uint8, payload []byte) {
	sum := f.sum
	kind, value, ok := parseHead(f.read(frameHead))
	if !ok || kind == segment.FrameCommit && value != sum {
		return segment.FrameInvalid, nil
	}
	if kind == segment.FrameCommit {
		f.sum = 0
		return kind, nil
	}
	if payload = f.read(int(pad(value))); payload == nil {
		return segment.FrameInvalid, nil
	}
	return kind, payload[:value]
}

// read returns the next n bytes and adds them to the checksum. It returns nil at the end and after an error.
func (f *frameReader) read(n int) []byte {
	f.buf = slices.Grow(f.buf[:0], n)[:n]
	if _, err := io.ReadFull(f.r, f.buf); err != nil {
		if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			f.err = err
		}
		return nil
	}
	f.at += int64(n)
	f.sum = crc32.Update(f.sum, castagnoli(), f.buf)
	return f.buf
}

// parseHead reads the head of a frame.
func parseHead(b []byte) (kind uint8, value uint32, ok bool) {
	if len(b) < frameHead {
		return 0, 0, false
	}
	kind, value = b[0], binary.LittleEndian.Uint32(b[4:])
	ok = kind >= segment.FrameEntry && kind <= segment.FrameCommit && allZero(b[1:4]) &&
		(kind == segment.FrameCommit || value <= segment.MaxEntrySize)
	return kind, value, ok
}

// appendEnd returns the end of the valid append whose first entry is at b[start:], or 0 if there is none. The checksum
// must cover b from its beginning.
func appendEnd(b []byte, start int) int {
	for at := start; at < len(b) && b[start] == segment.FrameEntry; {
		kind, value, ok := parseHead(b[at:])
		if !ok || kind == segment.FrameCommit && value != crc32.Checksum(b[:at], castagnoli()) {
			break
		}
		if kind == segment.FrameCommit {
			return at + frameHead
		}
		at += frameHead + int(pad(value))
	}
	return 0
}

func encodeHeader(info types.SegmentInfo) (b []byte) {
	for _, field := range []uint64{segmentMagic, info.BaseIndex, info.ID, wal.CodecBinaryV1} {
		b = binary.LittleEndian.AppendUint64(b, field)
	}
	return b
}

// encodeSegment returns a segment with one append for each entry. If info is sealed, it adds an index and returns its
// offset.
func encodeSegment(info types.SegmentInfo, entries []salvagedEntry) (b []byte, indexStart uint64) {
	if len(entries) == 0 {
		return nil, 0
	}
	b = encodeHeader(info)
	committed := 0
	add := func(kind uint8, payload []byte) {
		b = binary.LittleEndian.AppendUint32(append(b, kind, 0, 0, 0), uint32(len(payload)))
		b = append(b, payload...)
		b = append(b, make([]byte, -len(b)&(frameHead-1))...)
		sum := crc32.Checksum(b[committed:], castagnoli())
		b = binary.LittleEndian.AppendUint32(append(b, segment.FrameCommit, 0, 0, 0), sum)
		committed = len(b)
	}
	var offsets []byte
	for _, e := range entries {
		offsets = binary.LittleEndian.AppendUint32(offsets, uint32(len(b)))
		add(segment.FrameEntry, e.payload)
	}
	if isSealed(info) {
		indexStart = uint64(len(b) + frameHead)
		add(segment.FrameIndex, offsets)
	}
	return b, indexStart
}

func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) }

func allZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

// pad returns a length including its padding.
func pad(n uint32) uint32 { return (n + frameHead - 1) &^ (frameHead - 1) }
