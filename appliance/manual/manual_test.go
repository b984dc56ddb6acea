package manual_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/manual"
)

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
			listed = append(listed, "../doc/"+page.Name+".md")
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
