package inventory

import (
	"bytes"
	"debug/elf"
	"io"
	"os"
	"reflect"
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
	if f, err := elf.NewFile(bytes.NewReader(program)); err != nil || len(f.Sections) > 0 {
		t.Fatalf("the program is broken, or still has sections: %v", err)
	}
	if got := read(); want == nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
