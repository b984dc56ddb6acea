package inventory

import (
	"bytes"
	"debug/buildinfo"
	"debug/elf"
	"encoding/binary"
	"io"
	"math"
	"slices"
)

// goSection is the only place in an ELF file where Go's library looks for the list of modules.
const goSection = ".go.buildinfo"

// segmentsSearched limits the work for a program with many writable segments. Linkers make one or two.
const segmentsSearched = 4

// withGoSection returns a program in which Go's library can find the list of modules. Tools such as sstrip remove the
// table of sections. The list then remains in a writable segment, so new headers name that segment as the section.
// Other programs are returned unchanged.
func withGoSection(program *io.SectionReader) *io.SectionReader {
	f, err := elf.NewFile(program)
	if err != nil || f.Section(goSection) != nil || len(f.Progs) >= math.MaxUint16 {
		return program
	}

	writable := slices.DeleteFunc(slices.Clone(f.Progs), func(p *elf.Prog) bool {
		return p.Type != elf.PT_LOAD || p.Flags&(elf.PF_X|elf.PF_W) != elf.PF_W
	})
	for _, data := range writable[:min(len(writable), segmentsSearched)] {
		data.Filesz = min(data.Filesz, uint64(program.Size())) // other segments could repeat the file behind its end
		head := elfHeaders(f.Progs, data)
		extended := io.NewSectionReader(prefixed{head, program}, 0, head.Size()+program.Size())
		if _, err := buildinfo.Read(extended); err == nil {
			return extended
		}
	}
	return program
}

// elfHeaders returns the start of an ELF file that continues with the program of these segments. Its word size and byte
// order suit all programs, because a list of modules states its own.
func elfHeaders(segments []*elf.Prog, data *elf.Prog) *bytes.Reader {
	const (
		headerSize, segmentSize, sectionSize, sectionCount = 64, 56, 64, 3

		names = "\x00" + goSection + "\x00"
	)
	sectionsAt := headerSize + segmentSize*uint64(len(segments))
	namesAt := sectionsAt + sectionSize*sectionCount
	programAt := namesAt + uint64(len(names))

	header := elf.Header64{
		Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), 1}, Version: 1,
		Phoff: headerSize, Phentsize: segmentSize, Phnum: uint16(len(segments)),
		Shoff: sectionsAt, Shentsize: sectionSize, Shnum: sectionCount, Shstrndx: sectionCount - 1,
	}
	var moved []elf.Prog64
	for _, s := range segments {
		moved = append(moved, elf.Prog64{Type: uint32(s.Type), Off: programAt + s.Off, Vaddr: s.Vaddr, Filesz: s.Filesz})
	}
	sections := [sectionCount]elf.Section64{
		{},
		{Name: 1, Type: uint32(elf.SHT_PROGBITS), Addr: data.Vaddr, Off: programAt + data.Off, Size: data.Filesz},
		{Type: uint32(elf.SHT_STRTAB), Off: namesAt, Size: uint64(len(names))},
	}

	var head []byte
	for _, part := range []any{header, moved, sections, []byte(names)} {
		head, _ = binary.Append(head, binary.LittleEndian, part) // all parts have a fixed size
	}
	return bytes.NewReader(head)
}

// prefixed reads head, and then rest. A read ends at the end of head, which suffices because no header extends past it.
type prefixed struct {
	head *bytes.Reader
	rest io.ReaderAt
}

// ReadAt implements [io.ReaderAt].
func (r prefixed) ReadAt(p []byte, offset int64) (int, error) {
	if offset < r.head.Size() {
		return r.head.ReadAt(p, offset)
	}
	return r.rest.ReadAt(p, offset-r.head.Size())
}
