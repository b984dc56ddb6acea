package delta

import (
	"encoding/binary"
	"io"
	"slices"
)

// A bitWriter writes bits, the lowest of each byte first.
type bitWriter struct {
	out []byte
	acc uint64
	n   uint // less than 8 between calls
}

func (w *bitWriter) reset() {
	w.out = w.out[:0]
	w.acc = 0
	w.n = 0
}

// write writes the low n bits of v, which has no others. n is at most 56.
func (w *bitWriter) write(v uint64, n uint) {
	w.acc |= v << w.n
	for w.n += n; w.n >= 8; w.n -= 8 {
		w.out = append(w.out, byte(w.acc))
		w.acc >>= 8
	}
}

// align writes zeros up to the next byte.
func (w *bitWriter) align() {
	if w.n > 0 {
		w.write(0, 8-w.n)
	}
}

// length returns how many bits were written.
func (w *bitWriter) length() int { return 8*len(w.out) + int(w.n) }

// all returns the bits, with zeros up to the next byte.
func (w *bitWriter) all() []byte {
	if w.n == 0 {
		return w.out
	}
	return append(w.out, byte(w.acc))
}

// An encoding has the code words of a block. A missing word has no bits.
type encoding struct {
	lits  [2 * matchBit]codeWord // by [token.litIndex]; the words of lengths include their extra bits
	dists [32]distWord           // by [token.distIndex]
	end   codeWord
}

// A distWord is the word of a distance. The extra bits are the lowest bits of the distance minus 1.
type distWord struct {
	bits, extraMask uint16
	n, total        uint8 // the number of bits without and with the extra bits
}

// set computes the words from the lengths of the two codes.
func (e *encoding) set(lit, dist []uint8) {
	var lits [288]codeWord
	var dists [32]codeWord
	assign(lit, lits[:])
	assign(dist, dists[:])
	*e = encoding{end: lits[256]}
	copy(e.lits[:], lits[:256])
	for i := range lengthMax - lengthMin + 1 {
		s := lengthSymbol(lengthMin + i)
		if c := lits[257+s]; c.n > 0 {
			e.lits[matchBit+i] = codeWord{c.bits | uint32(i-int(lengthBases[s]))<<c.n, c.n + lengthExtra[s]}
		}
	}
	for s, c := range dists[:distSymbols] {
		e.dists[s+1] = distWord{uint16(c.bits), 1<<distExtra(s) - 1, c.n, c.n + uint8(distExtra(s))}
	}
}

// tokens writes tokens and the end of the block. If a token has no word, the bits are wrong, and so is the digest.
func (w *bitWriter) tokens(tokens []token, e *encoding) {
	for some := range slices.Chunk(tokens, 4<<10) {
		w.out = slices.Grow(w.out, 6*len(some)+8) // a token has at most 48 bits
		w.encode(some, e)
	}
	w.write(uint64(e.end.bits), uint(e.end.n))
}

// encode writes tokens. The output must have room for them, and for 8 more bytes.
func (w *bitWriter) encode(tokens []token, e *encoding) {
	out := w.out[:cap(w.out)]
	at := uint(len(w.out))
	acc := w.acc
	n := w.n
	for _, t := range tokens {
		l := &e.lits[t.litIndex()]
		d := &e.dists[t.distIndex()]
		extra := uint64(uint16(t>>distanceShift) & d.extraMask)
		acc |= ((extra<<(d.n&63)|uint64(d.bits))<<(l.n&63) | uint64(l.bits)) << (n & 63)
		n += uint(l.n + d.total)
		binary.LittleEndian.PutUint64(out[at:at+8:at+8], acc)
		at += n >> 3
		acc >>= n & 56
		n &= 7
	}
	w.out = out[:at]
	w.acc = acc
	w.n = n
}

// append writes what another writer has.
func (w *bitWriter) append(o *bitWriter) {
	for _, b := range o.out {
		w.write(uint64(b), 8)
	}
	w.write(o.acc, o.n)
}

// A bitReader reads bits, the lowest of each byte first.
type bitReader struct {
	src    io.Reader
	buf    []byte
	at     int
	base   int64 // the offset of buf in the stream
	acc    uint64
	n      uint
	failed error
	short  bool // whether more was read than there is
}

func newBitReader(src io.Reader) *bitReader {
	return &bitReader{src: src, buf: make([]byte, 0, 64<<10)}
}

// reset continues with src, which begins at the offset base of the stream.
func (r *bitReader) reset(src io.Reader, base int64) {
	*r = bitReader{src: src, buf: r.buf[:0], base: base}
}

// more reads on until at least n bytes are there. It keeps the last eight bytes, which unread may put back.
func (r *bitReader) more(n int) {
	keep := min(r.at, 8)
	rest := copy(r.buf[:cap(r.buf)], r.buf[r.at-keep:])
	r.base += int64(r.at - keep)
	r.at, r.buf = keep, r.buf[:rest]
	for len(r.buf) < keep+n && r.failed == nil {
		m, err := r.src.Read(r.buf[len(r.buf):cap(r.buf)])
		r.buf, r.failed = r.buf[:len(r.buf)+m], err
	}
}

// fill makes at least 56 bits available, unless the stream ends.
func (r *bitReader) fill() {
	if len(r.buf)-r.at >= 8 {
		r.acc |= binary.LittleEndian.Uint64(r.buf[r.at:]) << r.n
		r.at += int(63-r.n) >> 3
		r.n |= 56
		return
	}
	r.slow()
}

// slow is fill near the end of the buffer.
func (r *bitReader) slow() {
	if r.failed == nil {
		r.more(8)
	}
	for r.n < 56 && r.at < len(r.buf) {
		r.acc |= uint64(r.buf[r.at]) << r.n
		r.at++
		r.n += 8
	}
}

// take reads n bits. After the end of the stream, it sets short and returns 0.
func (r *bitReader) take(n uint) int {
	if r.n < n {
		r.fill()
		if r.n < n {
			r.n = n
			r.acc = 0
			r.short = true
		}
	}
	v := int(r.acc & (1<<n - 1))
	r.acc >>= n
	r.n -= n
	return v
}

// offset returns how many bits were read.
func (r *bitReader) offset() int64 { return (r.base+int64(r.at))*8 - int64(r.n) }

// align drops the bits up to the next byte, and reports whether all were zero.
func (r *bitReader) align() bool { return r.take(r.n&7) == 0 }

// peek returns up to n bytes without reading them. The position must be at a byte.
func (r *bitReader) peek(n int) []byte {
	r.unread()
	if len(r.buf)-r.at < n && r.failed == nil {
		r.more(n)
	}
	return r.buf[r.at:min(len(r.buf), r.at+n)]
}

// unread puts whole bytes back.
func (r *bitReader) unread() {
	r.at -= int(r.n >> 3)
	r.acc, r.n = 0, 0
}

// bytes appends the next n bytes to b. The position must be at a byte.
func (r *bitReader) bytes(b []byte, n int) ([]byte, error) {
	r.unread()
	for n > 0 {
		if r.at == len(r.buf) {
			if r.failed == nil {
				r.more(8)
			}
			if r.at == len(r.buf) {
				return b, errDeflate
			}
		}
		m := min(n, len(r.buf)-r.at)
		b = append(b, r.buf[r.at:r.at+m]...)
		r.at += m
		n -= m
	}
	return b, nil
}

// load32 and load64 return the bytes at index i of b, the first as the lowest.
func load32(b []byte, i int) uint32 { return binary.LittleEndian.Uint32(b[i : i+4 : i+4]) }
func load64(b []byte, i int) uint64 { return binary.LittleEndian.Uint64(b[i : i+8 : i+8]) }
