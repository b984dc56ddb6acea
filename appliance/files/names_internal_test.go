package files

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestNamesThatWindowsRejects(t *testing.T) {
	for _, name := range []string{"a.txt", "sub/größe.txt", ".hidden", "a b/c", "console", "com10", "null/x", "x.nul"} {
		if !fitsWindows(name) {
			t.Errorf("%q is rejected", name)
		}
	}
	for _, name := range []string{
		`a\b`, "c:a", "a?", "a*", "<a", "a>", `"a"`, "a|b", "a\tb", "a.", "a ", "dir./a", "dir /a",
		"NUL", "nul.txt", "dir/Aux.c", "con/a", "COM1", "lpt²", "prn .x", "CONOUT$",
	} {
		if fitsWindows(name) {
			t.Errorf("%q is accepted", name)
		}
	}
}

// A tolerantDisk finds a file by each spelling in others, but lists only the first one.
type tolerantDisk struct {
	files  fstest.MapFS
	others *strings.Replacer
}

func (d tolerantDisk) Open(name string) (fs.File, error) { return d.files.Open(d.others.Replace(name)) }

func TestANameThatWouldReplaceAWrittenFileIsFound(t *testing.T) {
	for first, second := range map[string]string{
		"README": "readme", "Docs/a": "docs/a", "Docs/A": "docs/a", "caf\u00e9": "cafe\u0301", "notes": "notes.",
	} {
		written := newWrittenNames()
		written.add(first)
		files := fstest.MapFS{first: {}}

		tolerant := tolerantDisk{files, strings.NewReplacer(second, first, "docs", "Docs")}
		if got := written.sameAs(tolerant, second); got != first {
			t.Errorf("on a tolerant disk, %q is the same as %q, want %q", second, got, first)
		}
		if got := written.sameAs(tolerant, first); got != "" {
			t.Errorf("%q cannot be written again because of %q", first, got)
		}

		if got := written.sameAs(files, second); got != "" {
			t.Errorf("on an exact disk, the new %q is the same as %q", second, got)
		}
		files[second] = &fstest.MapFile{}
		if got := written.sameAs(files, second); got != "" {
			t.Errorf("on an exact disk, the existing %q is the same as %q", second, got)
		}
	}
}

func TestHardLinksAreDifferentNames(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "README"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Link(filepath.Join(dir, "README"), filepath.Join(dir, "readme")); err != nil {
		t.Fatal(err)
	}

	written := newWrittenNames()
	written.add("README")
	if got := written.sameAs(os.DirFS(dir), "readme"); got != "" {
		t.Errorf("readme is the same as %q", got)
	}
}

// A countingDisk counts how often a directory is read.
type countingDisk struct {
	fstest.MapFS
	reads int
}

func (d *countingDisk) ReadDir(name string) ([]fs.DirEntry, error) {
	d.reads++
	return d.MapFS.ReadDir(name)
}

func TestADirectoryWithManyPairsIsReadOnce(t *testing.T) {
	for _, older := range [][]string{{"FILE", "file"}, {"file"}} {
		disk := &countingDisk{MapFS: fstest.MapFS{}}
		for i := range 50 {
			for _, name := range older {
				disk.MapFS[fmt.Sprint(name, i)] = &fstest.MapFile{}
			}
		}

		written := newWrittenNames()
		for i := range 50 {
			for _, name := range []string{fmt.Sprint("FILE", i), fmt.Sprint("file", i)} {
				if got := written.sameAs(disk, name); got != "" {
					t.Errorf("with the older files %q, %s is the same as %s", older, name, got)
				}
				written.expect(disk, name)
				disk.MapFS[name] = &fstest.MapFile{}
				written.add(name)
			}
		}
		if disk.reads != 1 {
			t.Errorf("with the older files %q, the directory was read %d times, want once", older, disk.reads)
		}
	}
}

func TestANameFromAnotherProcessIsNotSkipped(t *testing.T) {
	disk := fstest.MapFS{}
	written := newWrittenNames()
	for _, name := range []string{"a", "b"} {
		disk[strings.ToUpper(name)] = &fstest.MapFile{}
		written.add(strings.ToUpper(name))

		disk[name] = &fstest.MapFile{}
		if got := written.sameAs(disk, name); got != "" {
			t.Errorf("%s is the same as %s", name, got)
		}
	}
}
