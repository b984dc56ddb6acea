package test_test

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A build for another system takes minutes, because it compiles all libraries again. So this test checks only the types
// of our packages. The libraries are those for Linux, except for the system calls.
func TestTheProgramHasValidTypesOnWindowsAndMacOS(t *testing.T) {
	for system, arch := range map[string]string{"windows": "amd64", "darwin": "arm64"} {
		t.Run(system, func(t *testing.T) {
			target := []string{"GOOS=" + system, "GOARCH=" + arch, "CGO_ENABLED=0"}
			// The patterns of packaging/goflags take seconds to match.
			all := listPackages(t, append(target, "GOFLAGS=-buildvcs=false"), "-deps", ".")
			sources := slices.DeleteFunc(all, func(p listedPackage) bool { return !isCheckedFromSource(p.ImportPath) })
			if len(sources) < 50 {
				t.Fatalf("the program has only %d packages", len(sources))
			}

			checker := newTypeChecker(t, target, sources)
			for _, p := range sources { // each follows its imports
				checker.check(t, p, arch)
			}
		})
	}
}

func isCheckedFromSource(path string) bool {
	return path == module || strings.HasPrefix(path, module+"/") || path == "golang.org/x/sys/windows"
}

type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles, Imports        []string
}

func listPackages(t *testing.T, env []string, args ...string) (all []listedPackage) {
	t.Helper()
	args = append([]string{"list", "-json=ImportPath,Dir,Export,GoFiles,Imports"}, args...)
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = ".."
	cmd.Env = append(os.Environ(), env...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("list packages: %v\n%s", err, &stderr)
	}

	for dec := json.NewDecoder(strings.NewReader(string(out))); dec.More(); {
		var p listedPackage
		if err := dec.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

// A typeChecker is the [types.Importer] of the packages that it has checked, and of compiled libraries.
type typeChecker struct {
	files     *token.FileSet
	checked   map[string]*types.Package
	libraries types.Importer
}

func newTypeChecker(t *testing.T, target []string, sources []listedPackage) typeChecker {
	t.Helper()
	var libraries []string
	for _, p := range sources {
		libraries = append(libraries, slices.DeleteFunc(slices.Clone(p.Imports), isCheckedFromSource)...)
	}
	slices.Sort(libraries)

	exports := map[string]string{}
	for _, p := range listPackages(t, nil, append([]string{"-export"}, slices.Compact(libraries)...)...) {
		exports[p.ImportPath] = p.Export
	}
	exports["syscall"] = listPackages(t, target, "-export", "syscall")[0].Export

	c := typeChecker{files: token.NewFileSet(), checked: map[string]*types.Package{}}
	c.libraries = importer.ForCompiler(c.files, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	// The libraries have copies of Linux's types, and the first definition of a name counts.
	if _, err := c.libraries.Import("syscall"); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c typeChecker) Import(path string) (*types.Package, error) {
	if !isCheckedFromSource(path) {
		return c.libraries.Import(path)
	}
	if c.checked[path] == nil {
		return nil, fmt.Errorf("%s is not checked yet", path)
	}
	return c.checked[path], nil
}

func (c typeChecker) check(t *testing.T, p listedPackage, arch string) {
	t.Helper()
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(c.files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}

	config := types.Config{
		Importer: c, Sizes: types.SizesFor("gc", arch),
		Error: func(err error) { t.Errorf("%v; system calls belong in appliance/unix", err) },
	}
	c.checked[p.ImportPath], _ = config.Check(p.ImportPath, c.files, files, nil) // Error has got each error
}
