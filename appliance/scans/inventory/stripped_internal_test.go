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
