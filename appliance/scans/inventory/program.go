package inventory

import (
	"bufio"
	"context"
	"io"
	"path"
	"strings"

	gobinary "github.com/aquasecurity/trivy/pkg/dependency/parser/golang/binary"
	rustbinary "github.com/aquasecurity/trivy/pkg/dependency/parser/rust/binary"
)

const bareExecutable = "executable without package data"

// BareExecutable reports whether the file is a program without package data.
func (f *File) BareExecutable() bool {
	return len(f.Packages) == 1 && f.Packages[0].Unassessed == bareExecutable
}

func executable(name string, mode int64) bool { return mode&0o111 != 0 || endsIn(name, ".exe") }

// isProgram reports whether a file begins as ELF, PE, Mach-O or WebAssembly do.
func isProgram(content *bufio.Reader) bool {
	return beginsWith(content, "\x7fELF", "MZ", "\xcf\xfa\xed\xfe", "\x00asm")
}

// programParser returns the reader for a program, or nil. It also reads one that is not executable, because a container
// can change the mode. A file without package data is listed only if it can run.
func programParser(ctx context.Context, name string, mode int64, content *bufio.Reader) fileParser {
	library := endsIn(name, ".so", ".node", ".dll", ".o", ".ko") || strings.Contains(path.Base(name), ".so.")
	if library && !executable(name, mode) || !isProgram(content) {
		return nil
	}
	return func(name string, r *io.SectionReader) (*File, error) {
		f := readProgram(ctx, r)
		if f == nil && !library && executable(name, mode) {
			f = single(Program, name, Package{Name: path.Base(name), Unassessed: bareExecutable})
		}
		return f, nil
	}
}

// readProgram reads the list of modules that Go and cargo-auditable put into a program. It returns nil without one.
func readProgram(ctx context.Context, content *io.SectionReader) *File {
	f := &File{Kind: Go}
	found, _, err := gobinary.NewParser().Parse(ctx, withGoSection(content))
	if err != nil {
		f.Kind = Rust
		found, _, err = rustbinary.NewParser().Parse(ctx, content)
	}
	if err != nil || len(found) == 0 {
		return nil
	}
	for _, p := range found {
		listed := Package{Name: p.Name, Version: p.Version}
		if f.Kind == Go && p.Name == goLibrary {
			listed = standardLibrary(p.Version)
		}
		f.Packages = append(f.Packages, listed)
	}
	return f
}
