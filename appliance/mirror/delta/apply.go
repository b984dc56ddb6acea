package delta

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// A reader reads the frames of a delta, and writes the layer.
type reader struct {
	in     *bufio.Reader
	zstd   *zstd.Decoder
	packed []byte
	texts  [sections][]byte

	old           *oldLayer
	refs          addressPredictor
	content       []byte
	base          int64 // where content begins
	parts         []segment
	shift         int64 // of the last copy
	runs, diff    fieldReader
	same, changed int // what is left of the run

	model     *tokenModel
	tokens    []token // of the last block with tokens
	codes     codes
	encoding  encoding
	sum, size uint32 // for the trailer of the gzip stream
	out       bitWriter
	to        io.Writer
	left      int64 // how many bytes the layer still lacks
}

// flushBytes is how much output is collected before it is written.
const flushBytes = 256 << 10

// Apply writes the layer that a delta describes, and never more than its size. It returns [ErrDamaged] or [ErrLimit] if
// it notices that the delta is wrong. It does not notice all damage, so the caller must verify the digest of the layer.
func Apply(out io.Writer, old *io.SectionReader, delta io.Reader, size int64) (err error) {
	r := &reader{in: bufio.NewReaderSize(delta, 64<<10), to: out, left: size}
	r.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(sectionsMax),
		zstd.WithDecoderLowmem(true), zstd.WithDecodeAllCapLimit(true))
	if err != nil {
		return err
	}
	defer r.zstd.Close()
	if r.old, err = newOld(old, size, applyPieces); err != nil {
		return err
	}
	if err = r.run(); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: it ends too early", ErrDamaged)
	}
	return err
}

// run reads the whole delta.
func (r *reader) run() (err error) {
	var head [len(magic) + 1]byte
	if _, err := io.ReadFull(r.in, head[:]); err != nil {
		return err
	}
	method := int(head[len(magic)])
	if string(head[:len(magic)]) != magic || method >= len(methods()) {
		return ErrDamaged
	}
	r.model = newModel(r.old, methods()[method])
	for last := false; !last; {
		if last, err = r.frame(); err != nil {
			return err
		}
	}
	r.out.align()
	if r.left != int64(len(r.out.out)) {
		return ErrDamaged
	}
	return r.flush()
}

// flush writes the complete bytes of the output.
func (r *reader) flush() error {
	if r.left -= int64(len(r.out.out)); r.left < 0 {
		return ErrDamaged
	}
	_, err := r.to.Write(r.out.out)
	r.out.out = r.out.out[:0]
	return err
}

// A frameHeader is the beginning of a frame.
type frameHeader struct {
	last          bool
	size, blocks  int
	plain, packed [sections]int
}

// head reads the head of a frame, and checks it against the limits.
func (r *reader) head() (h frameHeader, err error) {
	b, err := r.in.Peek((3 + 2*sections) * binary.MaxVarintLen32)
	if err != nil && !errors.Is(err, io.EOF) {
		return h, err
	}
	f, room := fieldReader{b: b}, sectionsMax
	h.last = f.uint(1) == 1
	h.size = f.uint(frameMax)
	h.blocks = f.uint(blocksMax)
	for i := range h.plain {
		h.plain[i] = f.uint(room)
		h.packed[i] = f.uint(h.plain[i])
		room -= h.plain[i]
	}
	if f.short || h.plain[sectionParts] > partsMax {
		return h, ErrDamaged
	}
	_, _ = r.in.Discard(len(b) - len(f.b)) // the bytes are in the buffer
	return h, r.old.spend(h.size + h.blocks*workBlock + sectionsMax - room)
}

// unpack reads the sections of a frame.
func (r *reader) unpack(h frameHeader) error {
	for i, n := range h.packed {
		if cap(r.texts[i]) < h.plain[i] || cap(r.texts[i]) > h.plain[i]+frameMin {
			r.texts[i] = make([]byte, h.plain[i])
		}
		r.texts[i], r.packed = r.texts[i][:h.plain[i]], slices.Grow(r.packed[:0], n)[:n]
		if _, err := io.ReadFull(r.in, r.packed); err != nil {
			return err
		}
		if n == h.plain[i] {
			copy(r.texts[i], r.packed)
			continue
		}
		text, err := r.zstd.DecodeAll(r.packed, r.texts[i][:0:h.plain[i]])
		if err != nil || len(text) != h.plain[i] {
			return ErrDamaged
		}
		copy(r.texts[i], text) // usually they are the same memory
	}
	return nil
}

// frame reads a frame, and writes its blocks.
func (r *reader) frame() (last bool, err error) {
	h, err := r.head()
	if err != nil {
		return false, err
	}
	if err := r.unpack(h); err != nil {
		return false, err
	}
	m := r.model
	if r.end()-m.at > blockMax+lengthMax { // at most one block is left over
		return false, ErrDamaged
	}
	r.content, r.base = slide(r.content, r.base, m.at)
	if err := r.readParts(h.size); err != nil {
		return false, err
	}
	if err := r.rebuild(h.size); err != nil {
		return false, err
	}
	m.extend(r.parts, r.content, r.base)
	m.startReading(r.texts[sectionTokens])
	text := fieldReader{b: r.texts[sectionBlocks]}
	for range h.blocks {
		if err = r.block(&text); err == nil && len(r.out.out) >= flushBytes {
			err = r.flush()
		}
		if err != nil {
			return false, err
		}
	}
	return h.last, nil
}

// end returns where the known content ends.
func (r *reader) end() int64 { return r.base + int64(len(r.content)) }

// readParts reads the parts of the next size bytes of content.
func (r *reader) readParts(size int) error {
	text := fieldReader{b: r.texts[sectionParts]}
	at := r.end()
	end := at + int64(size)
	r.parts = r.parts[:0]
	for len(text.b) > 0 {
		fresh := text.uint(int(end - at))
		at += int64(fresh)
		if fresh > 0 {
			r.parts = append(r.parts, segment{at, none})
		}
		n := text.uint(int(end - at))
		r.shift += text.int()
		if text.short || n == 0 {
			return ErrDamaged
		}
		r.refs.part(at+r.shift, n, -r.shift)
		at += int64(n)
		r.parts = append(r.parts, segment{at, r.shift})
	}
	if at < end {
		r.parts = append(r.parts, segment{end, none})
	}
	return nil
}

// rebuild appends the content of the parts, which has size bytes.
func (r *reader) rebuild(size int) error {
	if cap(r.content)-len(r.content) < size {
		r.content = append(make([]byte, 0, len(r.content)+size+size/8), r.content...)
	}
	fresh := fieldReader{b: r.texts[sectionNew]}
	r.runs = fieldReader{b: r.texts[sectionRuns]}
	r.diff = fieldReader{b: r.texts[sectionDiff]}
	r.same = 0
	r.changed = 0
	for _, p := range r.parts {
		var err error
		n := int(p.end - r.end())
		if p.shift == none {
			r.content = append(r.content, fresh.take(n)...)
		} else {
			err = r.copy(n, p.shift)
		}
		if err != nil {
			return err
		}
		if fresh.short || r.runs.short || r.diff.short {
			return ErrDamaged
		}
	}
	if len(r.runs.b)+len(r.diff.b)+len(fresh.b) > 0 {
		return ErrDamaged
	}
	return nil
}

// copy appends n bytes that are like those of the old content.
func (r *reader) copy(n int, shift int64) error {
	from := r.end() + shift
	old, err := r.old.chunk(from)
	if err != nil {
		return err
	}
	if old == nil || int(from-old.start)+n > len(old.content) {
		return ErrDamaged
	}
	r.content = r.content[:len(r.content)+n]
	b := r.content[len(r.content)-n:]
	at := int(from - old.start)
	r.change(b, old.content[at:])
	r.refs.follow(old, at, b, -shift, func(i int, was, guess uint32) {
		if load32(b, i) == was {
			binary.LittleEndian.PutUint32(b[i:], guess)
			return
		}
		for j := range 4 { // change has added the differences to the old address, but they belong to the guess
			b[i+j] += byte(guess>>(8*j)) - byte(was>>(8*j))
		}
	})
	return nil
}

// change sets b to the old bytes plus the differences.
func (r *reader) change(b, old []byte) {
	copy(b, old)
	for r.same < len(b) {
		b = b[r.same:]
		n := min(r.changed, len(b))
		for i, x := range r.diff.take(n) {
			b[i] += x
		}
		if b, r.same, r.changed = b[n:], 0, r.changed-n; len(b) == 0 {
			return
		}
		if r.same, r.changed = r.runs.uint(frameMax), r.runs.uint(frameMax); r.same+r.changed == 0 {
			r.runs.short = true
			return
		}
	}
	r.same -= len(b)
}

// block writes a block of the layer.
func (r *reader) block(text *fieldReader) (err error) {
	h := text.take(1)
	if h == nil {
		return ErrDamaged
	}
	b := block{kind: blockKind(h[0] & 7), final: h[0]&8 != 0}
	switch {
	case b.kind == fixed || b.kind == dynamic:
		err = r.huffman(b, huffmanVariant(h[0]>>4), text)
	case b.kind == stored:
		raw := r.take(text, 1<<16-1)
		r.out.write(uint64(btoi(b.final)), 3)
		r.out.align()
		r.out.write(uint64(len(raw))|uint64(^uint16(len(raw)))<<16, 32)
		r.out.out = append(r.out.out, raw...)
		r.summed(raw)
	case b.kind == verbatim && r.out.n == 0:
		r.out.out = append(r.out.out, r.take(text, blockMax)...)
		r.sum = 0
		r.size = 0
		r.model.floor = r.model.at
	case b.kind == trailer && r.out.n == 0:
		r.out.out = binary.LittleEndian.AppendUint64(r.out.out, uint64(r.size)<<32|uint64(r.sum))
	default:
		return ErrDamaged
	}
	if b.final {
		r.out.align()
	}
	if text.short {
		return ErrDamaged
	}
	return err
}

// take returns the content of a block without tokens.
func (r *reader) take(text *fieldReader, sizeMax int) []byte {
	m := r.model
	raw := r.content[m.at-r.base:]
	raw = raw[:text.uint(min(len(raw), sizeMax))]
	m.at += int64(len(raw))
	return raw
}

// huffman writes a block with tokens.
func (r *reader) huffman(b block, by huffmanVariant, text *fieldReader) error {
	m := r.model
	from, n := m.at, int64(len(r.tokens))+text.int()
	if n < 0 || n > min(r.end()-from, blockMax) || text.short {
		return ErrDamaged
	}
	r.tokens = slices.Grow(r.tokens[:0], int(n))[:n]
	if err := m.tokens(r.tokens); err != nil {
		return err
	}
	if m.over > 8 || m.at > r.end() {
		return ErrDamaged
	}
	r.summed(r.content[from-r.base : m.at-r.base])
	r.out.write(uint64(btoi(b.final))|uint64(b.kind)<<1, 3)
	if b.kind == fixed {
		r.codes.setFixed()
	} else {
		if !r.readCodes(by, text) {
			return ErrDamaged
		}
		r.out.append(&r.codes.text)
	}
	r.encoding.set(r.codes.lit(), r.codes.dist())
	r.out.tokens(r.tokens, &r.encoding)
	return nil
}

// readCodes sets the codes of a dynamic block, whose tokens are known. It returns false if the delta is damaged.
func (r *reader) readCodes(by huffmanVariant, text *fieldReader) bool {
	switch {
	case by < authors:
		r.codes.guess(r.tokens, by)
	case by != byOther:
		return false
	case text.uint(1) == 1:
		r.codes.guess(r.tokens, byKlauspost)
		r.codes.change(text)
		r.codes.write(byGo)
	default:
		if r.codes.read(&bitReader{buf: text.b, failed: io.EOF}) != nil {
			return false
		}
		text.take((r.codes.text.length() + 7) / 8)
	}
	return !text.short
}

// summed adds content to the checksum of the gzip stream.
func (r *reader) summed(b []byte) {
	r.sum = crc32.Update(r.sum, crc32.IEEETable, b)
	r.size += uint32(len(b))
}
