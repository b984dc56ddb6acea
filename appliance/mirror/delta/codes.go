package delta

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// codes are the Huffman codes of a dynamic block.
type codes struct {
	lengths [286 + 32 + 138]uint8 // of the literals and lengths, then those of the distances
	lits    int                   // how many are of literals and lengths
	dists   int
	text    bitWriter // how the block writes them
}

func (c *codes) lit() []uint8  { return c.lengths[:c.lits] }
func (c *codes) dist() []uint8 { return c.lengths[c.lits : c.lits+c.dists] }

// The code for the lengths of codes: the order in which its own lengths are written, and the extra bits of its symbols.
const (
	lengthOrder = "\x10\x11\x12\x00\x08\x07\x09\x06\x0a\x05\x0b\x04\x0c\x03\x0d\x02\x0e\x01\x0f"
	stepExtra   = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x03\x07"
)

// setFixed sets the codes of RFC 1951, section 3.2.6.
func (c *codes) setFixed() {
	c.lits, c.dists = 288, distSymbols
	at := 0
	for _, run := range [...]struct{ end, length int }{{144, 8}, {256, 9}, {280, 7}, {288, 8}, {288 + distSymbols, 5}} {
		for ; at < run.end; at++ {
			c.lengths[at] = uint8(run.length)
		}
	}
}

// read reads the codes at the beginning of a block.
func (c *codes) read(r *bitReader) error {
	c.text.reset()
	c.lits, c.dists = 257+c.take(r, 5), 1+c.take(r, 5)
	var lengths [19]uint8
	for i := range 4 + c.take(r, 4) {
		lengths[lengthOrder[i]] = uint8(c.take(r, 3))
	}
	var t decodeTable
	if c.lits > 286 || !t.build(lengths[:], stepEntry) {
		return errDeflate
	}
	n := 0
	for n < c.lits+c.dists {
		r.fill()
		e := t.find(r.acc)
		s := e.value()
		c.take(r, e.total())
		if e >= endEntry || s == 16 && n == 0 {
			return errDeflate
		}
		value, times := uint8(s), 1
		switch int(s) {
		case 16:
			value, times = c.lengths[n-1], 3+c.take(r, 2)
		case 17:
			value, times = 0, 3+c.take(r, 3)
		case 18:
			value, times = 0, 11+c.take(r, 7)
		}
		for range times {
			c.lengths[n] = value
			n++
		}
	}
	if n > c.lits+c.dists || r.short {
		return errDeflate
	}
	return nil
}

// take reads n bits, and appends them to text.
func (c *codes) take(r *bitReader, n uint) int {
	v := r.take(n)
	c.text.write(uint64(v), n)
	return v
}

// A histogram counts the symbols of a block.
type histogram struct {
	lit  [286]int32
	dist [30]int32
}

func (h *histogram) count(tokens []token) {
	var lits [2 * matchBit]int32
	var dists [32]int32
	for _, t := range tokens {
		lits[t.litIndex()]++
		dists[t.distIndex()]++
	}
	copy(h.lit[:], lits[:matchBit])
	copy(h.dist[:], dists[1:])
	h.lit[256] = 1
	for i, n := range lits[matchBit:] {
		h.lit[257+lengthSymbol(lengthMin+i)] += n
	}
}

// A huffmanVariant is the way in which one program makes Huffman codes. All are optimal, but there are ties.
type huffmanVariant uint8

const (
	byGo huffmanVariant = iota
	byZlib
	byKlauspost // as Go, but it goes on with the codes of the first 65535 bytes if they still fit
	authors     // their number

	byOther huffmanVariant = 15 // none of them, so that the delta has the codes
)

// guess sets the codes that the variant would write for the tokens.
func (c *codes) guess(tokens []token, a huffmanVariant) {
	if a == byKlauspost {
		size, n := 0, 0
		for n < len(tokens) && size < 1<<16-1 {
			size += tokens[n].length()
			n++
		}
		tokens, a = tokens[:n], byGo
	}
	var h histogram
	h.count(tokens)
	var few [2]int32
	lit := used(h.lit[:], 257)
	dist := used(h.dist[:], 1)
	if a == byGo {
		if !slices.ContainsFunc(dist, func(n int32) bool { return n > 0 }) {
			few[0] = 1
			dist = few[:1]
		}
		c.lits, c.dists = len(lit), len(dist)
		goLengths(lit, 15, c.lengths[:])
		goLengths(dist, 15, c.lengths[c.lits:])
	} else {
		c.lits = zlibLengths(lit, 15, c.lengths[:])
		c.dists = zlibLengths(dist, 15, c.lengths[c.lits:])
	}
	c.write(a)
}

// used cuts the zeros at the end, but leaves least numbers.
func used(counts []int32, least int) []int32 {
	for len(counts) > least && counts[len(counts)-1] == 0 {
		counts = counts[:len(counts)-1]
	}
	return counts
}

// A lengthCode is a symbol of the code for lengths, with extra bits.
type lengthCode struct{ symbol, extra uint8 }

// write sets text to how the variant would write the lengths.
func (c *codes) write(a huffmanVariant) {
	steps := make([]lengthCode, 0, len(c.lengths))
	if a == byGo { // one sequence
		steps = runs(steps, c.lengths[:c.lits+c.dists])
	} else {
		steps = runs(steps, c.lit())
		steps = runs(steps, c.dist())
	}
	var counts [19]int32
	for _, s := range steps {
		counts[s.symbol]++
	}
	var lengths [19]uint8
	if a == byGo {
		goLengths(counts[:], 7, lengths[:])
	} else {
		zlibLengths(counts[:], 7, lengths[:])
	}
	n := len(lengthOrder)
	for n > 4 && lengths[lengthOrder[n-1]] == 0 {
		n--
	}
	w := &c.text
	w.reset()
	w.write(uint64(c.lits-257), 5)
	w.write(uint64(c.dists-1), 5)
	w.write(uint64(n-4), 4)
	for i := range n {
		w.write(uint64(lengths[lengthOrder[i]]), 3)
	}
	var words [19]codeWord
	assign(lengths[:], words[:])
	for _, s := range steps {
		w.write(uint64(words[s.symbol].bits), uint(words[s.symbol].n))
		w.write(uint64(s.extra), uint(stepExtra[s.symbol]))
	}
}

// runs appends the symbols for lengths, with repetitions as all variants write them.
func runs(steps []lengthCode, lengths []uint8) []lengthCode {
	for i := 0; i < len(lengths); {
		n := 1
		for i+n < len(lengths) && lengths[i+n] == lengths[i] {
			n++
		}
		steps = repeat(steps, lengths[i], n)
		i += n
	}
	return steps
}

// repeat appends the symbols for n equal lengths.
func repeat(steps []lengthCode, value uint8, n int) []lengthCode {
	if value != 0 {
		steps = append(steps, lengthCode{symbol: value})
		for n--; n >= 3; n -= min(n, 6) {
			steps = append(steps, lengthCode{16, uint8(min(n, 6) - 3)})
		}
	}
	for ; n >= 11; n -= min(n, 138) { // only zeros are left in such numbers
		steps = append(steps, lengthCode{18, uint8(min(n, 138) - 11)})
	}
	if n >= 3 {
		return append(steps, lengthCode{17, uint8(n - 3)})
	}
	for range n {
		steps = append(steps, lengthCode{symbol: value})
	}
	return steps
}

// differ appends which lengths o has instead: their number, and for each the distance from the last one and the length.
func (c *codes) differ(text []byte, o *codes) []byte {
	n, last := 0, -1
	var list []byte
	for i, is := range o.lengths[:o.lits+o.dists] {
		if c.lengths[i] != is {
			list = append(binary.AppendUvarint(list, uint64(i-last-1)), is)
			n++
			last = i
		}
	}
	return append(binary.AppendUvarint(text, uint64(n)), list...)
}

// change sets lengths as differ said.
func (c *codes) change(text *fieldReader) {
	at := -1
	for n := text.uint(len(c.lengths)); n > 0; n-- {
		at += 1 + text.uint(len(c.lengths))
		is := text.take(1)
		if text.short || at >= c.lits+c.dists {
			text.short = true
			return
		}
		c.lengths[at] = is[0] & 15
	}
}

// same reports whether both write the same.
func (c *codes) same(o *codes) bool {
	return c.text.length() == o.text.length() && bytes.Equal(c.text.all(), o.text.all())
}
