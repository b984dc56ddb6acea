package inventory

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"io"
	"os"
	"reflect"
	"slices"
	"testing"
)

// The program is that of this test, with the change that sstrip makes to its header.
func TestAGoProgramWithoutSectionsHasItsModules(t *testing.T) {
	program, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	read := func() *File {
		return readProgram(t.Context(), io.NewSectionReader(bytes.NewReader(program), 0, int64(len(program))))
	}
	want := read()

	clear(program[40:48]) // the offset of the sections
	clear(program[60:64]) // their number, and the index of their names
	f, err := elf.NewFile(bytes.NewReader(program))
	if err != nil || len(f.Sections) > 0 {
		t.Fatalf("the program is broken, or still has sections: %v", err)
	}
	if got := read(); want == nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}

	// A position-independent program has another writable segment before that with the list.
	first := slices.IndexFunc(f.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_LOAD })
	const headerSize, segmentSize, flagsAt = 64, 56, 4
	binary.NativeEndian.PutUint32(program[headerSize+first*segmentSize+flagsAt:], uint32(elf.PF_R|elf.PF_W))
	if got := read(); !reflect.DeepEqual(got, want) {
		t.Errorf("with two writable segments: got %+v, want %+v", got, want)
	}
}

// countedFile counts the bytes that are read from it.
type countedFile struct {
	io.ReaderAt
	read int
}

func (f *countedFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.ReaderAt.ReadAt(p, offset)
	f.read += n
	return n, err
}

func TestSegmentsThatRepeatAFileDoNotMultiplyTheSearch(t *testing.T) {
	const size, repeats = 1 << 20, 100
	var segments []elf.Prog64
	for i := range uint64(repeats) {
		segments = append(segments, elf.Prog64{Type: uint32(elf.PT_LOAD), Vaddr: (i + 1) * size, Filesz: size})
	}
	segments = append(segments, elf.Prog64{
		Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_W), Vaddr: size, Filesz: repeats * size,
	})
	header := elf.Header64{
		Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), 1}, Version: 1,
		Phoff: 64, Phentsize: 56, Phnum: uint16(len(segments)),
	}
	program := make([]byte, size)
	n, _ := binary.Encode(program, binary.LittleEndian, header)
	_, _ = binary.Encode(program[n:], binary.LittleEndian, segments)

	file := &countedFile{ReaderAt: bytes.NewReader(program)}
	withGoSection(io.NewSectionReader(file, 0, size))
	if file.read < size || file.read > 2*size {
		t.Errorf("%d bytes were read from a file of %d", file.read, size)
	}
}
