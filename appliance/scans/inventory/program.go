package inventory

import (
	"bufio"
	"context"
	"io"
	"path"
	"slices"
	"strings"

	gobinary "github.com/aquasecurity/trivy/pkg/dependency/parser/golang/binary"
	rustbinary "github.com/aquasecurity/trivy/pkg/dependency/parser/rust/binary"
)

func executable(name string, mode int64) bool { return mode&0o111 != 0 || endsIn(name, ".exe") }

// isProgram reports whether a file begins as ELF, PE, Mach-O or WebAssembly do.
func isProgram(content *bufio.Reader) bool {
	head, _ := content.Peek(4) // the archive repeats an error
	return slices.ContainsFunc([]string{"\x7fELF", "MZ", "\xcf\xfa\xed\xfe", "\x00asm"}, func(magic string) bool {
		return strings.HasPrefix(string(head), magic)
	})
}

// readProgram reads the list of modules that Go and cargo-auditable put into a program.
func readProgram(ctx context.Context, name string, content *io.SectionReader) *File {
	f := &File{Kind: Go}
	found, _, err := gobinary.NewParser().Parse(ctx, content)
	if err != nil {
		f.Kind = Rust
		found, _, err = rustbinary.NewParser().Parse(ctx, content)
	}
	if err != nil || len(found) == 0 {
		base := path.Base(name)
		if endsIn(base, ".so", ".node", ".dll") || strings.Contains(base, ".so.") { // a library, and part of something
			return nil
		}
		return single(Program, name, Package{Name: base, Unassessed: "executable without package data"})
	}
	for _, p := range found {
		f.Packages = append(f.Packages, Package{Name: p.Name, Version: p.Version})
	}
	return f
}
