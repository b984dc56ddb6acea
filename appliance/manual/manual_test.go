package manual_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/manual"
)

func TestMain(m *testing.M) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		panic(err)
	}
	manual.SetChangelog(string(changelog))
	m.Run()
}

func TestTheChangelogAndTheGuidesLinkToEachOther(t *testing.T) {
	for name, want := range map[string]string{
		"changelog": "(skerry manual upgrade)", "upgrade": "(skerry manual changelog)",
	} {
		page, err := manual.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		if text := page.Text(80); !strings.Contains(text, want) {
			t.Errorf("the page %s lacks %s:\n%.500s", name, want, text)
		}
	}
}

func TestSearchLeavesOutTheChangelog(t *testing.T) {
	for _, hit := range search(t, "upgrade steps of the changelog") {
		if strings.HasPrefix(hit.Reference, "changelog") {
			t.Errorf("the search finds %s", hit.Reference)
		}
	}
}

func TestContentsListEachPageOnce(t *testing.T) {
	files, err := filepath.Glob("../doc/*.md")
	if err != nil {
		t.Fatal(err)
	}
	topics, err := manual.Contents()
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, topic := range topics {
		for _, page := range topic.Pages {
			if page.Name != "changelog" {
				listed = append(listed, "../doc/"+page.Name+".md")
			}
		}
	}
	slices.Sort(listed)
	if !slices.Equal(listed, files) {
		t.Errorf("contents.go has\n%q\nbut the pages are\n%q", listed, files)
	}
}

func TestUnknownNamesAreNotFound(t *testing.T) {
	for _, name := range []string{"", "adr", "doc.go", "../../README", "packaging/", "packaging/proxies", "\xff"} {
		if _, err := manual.Open(name); !errors.Is(err, manual.ErrNotFound) {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestExampleFilesArePrintedUnchanged(t *testing.T) {
	const name = "packaging/proxies/nginx.conf"
	want, err := os.ReadFile("../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	page, err := manual.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	if got := page.Text(40); got != string(want) {
		t.Errorf("%s is printed as\n%s", name, got)
	}
}
