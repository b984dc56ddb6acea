package delta

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"

	"github.com/klauspost/compress/zstd"
)

// MakeAlways is Make without ErrUnlike.
func MakeAlways(out io.Writer, old, layer *io.SectionReader) error {
	return (&writer{out: out, always: true}).run(old, layer)
}

// HistoryMemory decodes a layer as the old one, and returns how many bytes its histories keep.
func HistoryMemory(layer *io.SectionReader) (n int, err error) {
	o, err := newOld(layer, 0, applyPieces)
	if err != nil {
		return 0, err
	}
	_, err = o.chunk(1 << 40)
	for _, m := range o.checkpoints {
		n += cap(m.history)
	}
	return n, err
}

// ChunkSize returns how much content the chunks of an old layer have at least.
func ChunkSize(layerSize int64) (int, error) {
	o, err := newOld(io.NewSectionReader(nil, 0, layerSize), 0, applyPieces)
	return o.step, err
}

// MakeWithoutForecast is Make, but it takes the rest of a layer for new if the beginning is.
func MakeWithoutForecast(out io.Writer, old, layer *io.SectionReader) error {
	rest := &forecast{spanBytes: layer.Size() + 1}
	rest.spans[1].missing = 1
	return (&writer{out: out, rest: rest}).run(old, layer)
}

// Sections are the sections of a frame.
type Sections = [sections][]byte

// Frame returns a frame whose sections are not compressed.
func Frame(last bool, size, blocks int, texts Sections) []byte {
	b := binary.AppendUvarint(binary.AppendUvarint([]byte{byte(btoi(last))}, uint64(size)), uint64(blocks))
	for _, s := range texts {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(len(s))), uint64(len(s)))
	}
	return append(b, bytes.Join(texts[:], nil)...)
}

// Unpacked returns a delta with one frame without its compression, so that a change reaches the sections.
func Unpacked(d []byte) ([]byte, error) {
	r := &reader{in: bufio.NewReader(bytes.NewReader(d[len(magic)+1:])), old: &oldLayer{work: workMin}}
	h, err := r.head()
	if err != nil {
		return nil, err
	}
	if r.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)); err != nil {
		return nil, err
	}
	err = r.unpack(h)
	return append(bytes.Clone(d[:len(magic)+1]), Frame(h.last, h.size, h.blocks, r.texts)...), err
}
