package test_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/build"
)

// removalMark matches the comment of a branch for the previous release, also across a line break.
var removalMark = regexp.MustCompile(`Remove[\s/]+in[\s/]+(\d+\.\d+\.\d+)`)

// dueRemovals returns the lines of a source whose marks name the given release, or an earlier one.
func dueRemovals(t *testing.T, source, release string) (lines []int) {
	t.Helper()
	for _, at := range removalMark.FindAllStringSubmatchIndex(source, -1) {
		if slices.Compare(releaseNumbers(t, source[at[2]:at[3]]), releaseNumbers(t, release)) <= 0 {
			lines = append(lines, 1+strings.Count(source[:at[0]], "\n"))
		}
	}
	return lines
}

func releaseNumbers(t *testing.T, release string) []int {
	t.Helper()
	n := make([]int, 3)
	if _, err := fmt.Sscanf(release, "%d.%d.%d", &n[0], &n[1], &n[2]); err != nil {
		t.Fatalf("release %q: %v", release, err)
	}
	return n
}

func TestNoBranchOutlivesItsRelease(t *testing.T) {
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && strings.HasPrefix(d.Name(), ".") && d.Name() != ".." {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || d.Name() == "removals_test.go" {
			return nil
		}

		source, err := os.ReadFile(path)
		for _, line := range dueRemovals(t, string(source), build.Version()) {
			t.Errorf("%s:%d: remove this code for an older release; see CONTRIBUTING.md", path, line)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestARemovalIsDueFromItsRelease(t *testing.T) {
	const source = "// Remove in 1.13.0.\n// Remove in\n\t// 1.20.0.\n"
	for release, want := range map[string][]int{"1.9.0": nil, "1.12.1": nil, "1.13.0+gabc": {1}, "2.0.0": {1, 2}} {
		if got := dueRemovals(t, source, release); !slices.Equal(got, want) {
			t.Errorf("in %s, the lines %v are due, want %v", release, got, want)
		}
	}
}
