package test_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestRecordKindsAreDocumentedAndFrozen(t *testing.T) {
	format, err := os.ReadFile("../meta/FORMAT.md")
	if err != nil {
		t.Fatal(err)
	}
	declaration := regexp.MustCompile(`record\.Kind\[.*\] += "(\w+)"`)
	kinds := 0
	err = filepath.WalkDir("../appliance", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			kinds++
			kind := string(match[1])
			if !strings.Contains(string(format), "| `"+kind+"` |") {
				t.Errorf("%s: meta/FORMAT.md has no row for %s", path, kind)
			}
			if _, err := os.Stat(filepath.Join(filepath.Dir(path), "testdata", "records", kind+".txt")); err != nil {
				t.Errorf("%s: call recordtest.Frozen for %s: %v", path, kind, err)
			}
		}
		return err
	})
	if err != nil || kinds == 0 {
		t.Fatalf("%d kinds found: %v", kinds, err)
	}
}
