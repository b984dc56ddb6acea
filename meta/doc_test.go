package meta_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheMapHasEachFileOnce(t *testing.T) {
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(doc), "// # Files\n")
	section, _, _ = strings.Cut(section, "// # ")

	listed := map[string]int{}
	for _, row := range regexp.MustCompile(`(?m)^//\t(?:.*:)?(.*)$`).FindAllStringSubmatch(section, -1) {
		for name := range strings.FieldsSeq(row[1]) {
			listed[name+".go"]++
		}
	}

	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, file := range files {
		if file == "doc.go" || strings.HasSuffix(file, "_test.go") {
			continue
		}
		if listed[file] != 1 {
			t.Errorf("the map in doc.go has %s %d times, want once", file, listed[file])
		}
		delete(listed, file)
	}
	for file := range listed {
		t.Errorf("the map in doc.go has %s, which does not exist", file)
	}
}
