package delta

// An entry is the meaning of a code word:
//
//	bits 0-4   the length of the word with its extra bits
//	bits 5-8   the length of the word alone
//	bits 9-28  the value, to which the extra bits are added
//
// The highest bits mark the entries that are no token.
type entry uint32

const (
	endEntry  entry = 1 << 29 // the end of the block
	badEntry  entry = 1 << 30 // no word, or the word of a symbol that must not occur
	linkEntry entry = 1 << 31 // the beginning of longer words; the value is the index of their row

	valueShift = symbolShift // so that the entry of a distance has the fields of a token
)

func (e entry) total() uint  { return uint(e & 31) }
func (e entry) length() uint { return uint(e >> 5 & 15) }
func (e entry) value() token { return token(e >> valueShift) }

// extra returns the extra bits. The word must be in the lowest bits of acc.
func (e entry) extra(acc uint64) token { return token(acc) & (1<<e.total() - 1) >> e.length() }

// litEntry returns the entry for a literal or a length, without its word. The value is a [token.litIndex].
func litEntry(symbol int) entry {
	switch s := symbol - 257; {
	case symbol < 256:
		return entry(symbol) << valueShift
	case symbol == 256:
		return endEntry
	case s < len(lengthBases):
		return (matchBit+entry(lengthBases[s]))<<valueShift | entry(lengthExtra[s])
	}
	return badEntry
}

// distEntry returns the entry for a distance, without its word.
func distEntry(symbol int) entry {
	if symbol >= distSymbols {
		return badEntry
	}
	return entry(symbol+1)<<symbolShift | entry(distBase(symbol)-1)<<distanceShift | entry(distExtra(symbol))
}

// stepEntry returns the entry for a symbol of the code for lengths, without its word and its extra bits.
func stepEntry(symbol int) entry { return entry(symbol) << valueShift }

// tableBits is how many bits of a word the first lookup decides, and moreBits how many the second one does.
const tableBits, moreBits = 10, 15 - tableBits

// A decodeTable decodes a Huffman code.
type decodeTable struct {
	first [1 << tableBits]entry
	more  []entry // rows for the words that are longer than tableBits
}

// build prepares for a code with such lengths, and reports whether they make a code.
func (t *decodeTable) build(lengths []uint8, meaning func(symbol int) entry) bool {
	var words [288]codeWord
	if assign(lengths, words[:]) < 0 {
		return false
	}
	for i := range t.first {
		t.first[i] = badEntry
	}
	t.more = t.more[:0]
	for s, w := range words[:len(lengths)] {
		if w.n == 0 {
			continue
		}
		row := t.first[:]
		code := uint(w.bits)
		n := w.n
		if n > tableBits {
			row = t.row(code & (1<<tableBits - 1))
			code = code >> tableBits
			n = n - tableBits
		}
		e := meaning(s) + entry(w.n)<<5 + entry(w.n)
		for step := uint(1) << n; code < uint(len(row)); code += step {
			row[code] = e
		}
	}
	return true
}

// row returns the entries for the long words with a prefix.
func (t *decodeTable) row(prefix uint) []entry {
	if t.first[prefix] == badEntry {
		t.first[prefix] = linkEntry | entry(len(t.more))<<valueShift
		for range 1 << moreBits {
			t.more = append(t.more, badEntry)
		}
	}
	return t.more[(t.first[prefix] &^ linkEntry).value():][:1<<moreBits]
}

// find returns the entry for the word in the lowest bits of acc.
func (t *decodeTable) find(acc uint64) entry {
	e := t.first[acc&(1<<tableBits-1)]
	if e >= linkEntry {
		e = t.more[uint64((e&^linkEntry).value())+acc>>tableBits&(1<<moreBits-1)]
	}
	return e
}
