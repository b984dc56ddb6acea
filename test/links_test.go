package test_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	unword  = regexp.MustCompile(`[^\w\- ]`)
	named   = regexp.MustCompile("(?m)^- `([\\w/]+)`:|`(Test\\w+)`") // a package, or one of its tests
	folder  = regexp.MustCompile(`(?m)^//\t(\w+)/ `)
)

// The tests that the page of the invariants names are there.
func TestInvariantsNameTheirTests(t *testing.T) {
	invariants := strings.Split(filesText(t, "test/INVARIANTS.md"), "\n## I")[1:]
	if len(invariants) == 0 {
		t.Fatal("the page has no invariants")
	}
	for _, section := range invariants {
		if !strings.Contains(section, "`Test") {
			t.Errorf("I%.40s names no test", section)
		}
		var dir, code string
		for _, m := range named.FindAllStringSubmatch(section, -1) {
			if m[1] != "" {
				dir, code = m[1], filesText(t, m[1]+"/*_test.go")
			} else if !strings.Contains(code, "\nfunc "+m[2]+"(") {
				t.Errorf("%s has no %s", dir, m[2])
			}
		}
	}
}

func TestThePackageCommentListsEachFolder(t *testing.T) {
	entries, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	var present, listed []string
	for _, entry := range entries {
		if entry.IsDir() && entry.Name() != "testdata" {
			present = append(present, entry.Name())
		}
	}
	for _, m := range folder.FindAllStringSubmatch(filesText(t, "test/doc.go"), -1) {
		listed = append(listed, m[1])
	}
	slices.Sort(listed)
	if !slices.Equal(listed, present) {
		t.Errorf("doc.go lists\n%s\nbut the folders are\n%s", listed, present)
	}
}

// Links of the documentation lead to files and headings that are there.
func TestLinksLeadSomewhere(t *testing.T) {
	pages := 0
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := strings.HasPrefix(d.Name(), ".") && d.Name() != ".."
		if d.IsDir() && (hidden || d.Name() == "testdata" || d.Name() == "bin") {
			return fs.SkipDir
		}
		if filepath.Ext(path) != ".md" {
			return nil
		}
		pages++
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			if !strings.Contains(m[1], "://") && !leads(path, m[1]) {
				t.Errorf("%s: %s leads nowhere", path, m[1])
			}
		}
		return nil
	})
	if err != nil || pages < 50 {
		t.Fatalf("%d pages: %v", pages, err)
	}
}

// leads reports whether a page's link has a target.
func leads(page, to string) bool {
	file, anchor, _ := strings.Cut(to, "#")
	if file == "" {
		file = page
	} else {
		file = filepath.Join(filepath.Dir(page), file)
	}
	if anchor == "" {
		_, err := os.Stat(file)
		return err == nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	for _, m := range heading.FindAllStringSubmatch(string(text), -1) {
		title := unword.ReplaceAllString(strings.ToLower(m[1]), "")
		if strings.ReplaceAll(title, " ", "-") == anchor {
			return true
		}
	}
	return false
}
