package delta

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Format is the number of the format. [Apply] reads only the deltas of a [Make] with the same number.
const Format = "1"

var (
	// ErrUnlike is returned for layers that have so little in common that a delta is not worth its time.
	ErrUnlike = errors.New("the layers are unlike")
	// ErrLimit is returned for input that is beyond the limits of the format, or costs too much work for its size.
	ErrLimit = errors.New("beyond the limits of a delta")
	// ErrDamaged is returned for a delta that is damaged, or that was made for other layers.
	ErrDamaged = errors.New("the delta is corrupt, or was made for other layers")

	errDeflate = fmt.Errorf("broken or unusual gzip stream: %w", ErrLimit)
)

const (
	magic = "skd" + Format
	// A frame ends with the block that brings its content to frameMin, or after blocksMax blocks.
	frameMin  = 8 << 20
	frameMax  = frameMin + blockMax + 1<<20
	blocksMax = 1 << 14
	// sectionsMax is how long the sections of a frame may be together, and partsMax the first one alone.
	sectionsMax, partsMax = 2 * frameMax, 2 << 20
	// packMin is the length from which on zstd may make a section shorter.
	packMin = 32
)

// The sections of a frame.
const (
	sectionParts  = iota // where the content comes from
	sectionRuns          // how many bytes are as expected, and how many then are not
	sectionDiff          // what is to be added to these
	sectionNew           // new bytes
	sectionBlocks        // the blocks and their codes
	sectionTokens        // what the model cannot predict
	sections
)

// slide drops the content that no match at the place at can reach. base is the place where the content begins.
func slide(content []byte, base, at int64) (rest []byte, newBase int64) {
	cut := max(0, int(at-base)-distanceMax)
	return content[:copy(content, content[cut:])], base + int64(cut)
}

// A fieldReader reads the unread rest of a section. After a missing or too large value, short is set and the results
// are zero.
type fieldReader struct {
	b     []byte
	short bool
}

// uint reads a number of at most limit.
func (f *fieldReader) uint(limit int) int {
	v, n := binary.Uvarint(f.b)
	if n <= 0 || v > uint64(limit) {
		f.short = true
		return 0
	}
	f.b = f.b[n:]
	return int(v)
}

// int reads a number with a sign.
func (f *fieldReader) int() int64 {
	v, n := binary.Varint(f.b)
	if n <= 0 {
		f.short = true
		return 0
	}
	f.b = f.b[n:]
	return v
}

// take reads n bytes.
func (f *fieldReader) take(n int) []byte {
	if n > len(f.b) {
		f.short = true
		return nil
	}
	b := f.b[:n]
	f.b = f.b[n:]
	return b
}
