package test_test

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const decisionsDir = "appliance/doc/adr"

var (
	decisionHeading  = regexp.MustCompile(`(?m)^## ADR (\d+): `)
	decisionIndexRow = regexp.MustCompile(`(?m)\]\(([\w-]+\.md)\) \| ([\d, ]+) \|$`)
	decisionNumber   = regexp.MustCompile(`\d+`)

	// A citation can list several numbers, and can continue on the next line of a comment.
	decisionCitation = regexp.MustCompile(`ADRs?[\s/#]+\d+(?:(?:,| and)[\s/#]+\d+)*`)
)

func TestTheIndexListsEachDecisionWithItsPage(t *testing.T) {
	pages := decisionPages(t)
	unlisted := maps.Clone(pages)
	for _, row := range decisionIndexRow.FindAllStringSubmatch(filesText(t, decisionsDir+"/README.md"), -1) {
		for _, number := range decisionNumber.FindAllString(row[2], -1) {
			if pages[number] != row[1] {
				t.Errorf("the index lists ADR %s for %s, which has no such heading", number, row[1])
			}
			delete(unlisted, number)
		}
	}
	for number, page := range unlisted {
		t.Errorf("the index lacks ADR %s of %s", number, page)
	}
}

func TestEachCitedDecisionHasAHeading(t *testing.T) {
	pages := decisionPages(t)
	citations := 0
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && !isSourceDir(d.Name()) {
			return fs.SkipDir
		}
		if !d.Type().IsRegular() {
			return nil
		}
		text, err := os.ReadFile(path)
		for _, number := range citedDecisions(string(text)) {
			citations++
			if pages[number] == "" {
				t.Errorf("%s cites ADR %s, which has no heading in %s", path, number, decisionsDir)
			}
		}
		return err
	})
	if err != nil || citations <= len(pages) { // each heading also counts as a citation
		t.Fatalf("%d citations: %v", citations, err)
	}
}

// isSourceDir reports whether a directory has the project's own files, and not build output or a tool's state.
func isSourceDir(name string) bool {
	if strings.HasPrefix(name, ".") {
		return name == ".." || name == ".ci"
	}
	return !slices.Contains([]string{"bin", "dist", "node_modules"}, name)
}

// citedDecisions returns the numbers that a file cites. A binary file cites none.
func citedDecisions(text string) []string {
	if strings.ContainsRune(text, 0) {
		return nil
	}
	citations := decisionCitation.FindAllString(text, -1)
	return decisionNumber.FindAllString(strings.Join(citations, " "), -1)
}

// decisionPages returns the file name for each number that has a heading.
func decisionPages(t *testing.T) map[string]string {
	t.Helper()
	files, err := fs.Glob(os.DirFS(".."), decisionsDir+"/*.md")
	if err != nil {
		t.Fatal(err)
	}
	pages := map[string]string{}
	for _, file := range files {
		for _, m := range decisionHeading.FindAllStringSubmatch(filesText(t, file), -1) {
			if other := pages[m[1]]; other != "" {
				t.Errorf("ADR %s has headings in both %s and %s", m[1], other, filepath.Base(file))
			}
			pages[m[1]] = filepath.Base(file)
		}
	}
	if len(pages) == 0 {
		t.Fatalf("%s has no decisions", decisionsDir)
	}
	return pages
}
