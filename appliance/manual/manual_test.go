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

func search(t *testing.T, query string) []manual.Hit {
	t.Helper()
	hits, err := manual.Search(query)
	if err != nil {
		t.Fatal(err)
	}
	return hits
}

func TestSearchPutsTheBestSectionFirst(t *testing.T) {
	for query, want := range map[string]string{
		"SUPPORT  bundle":  "troubleshooting#collect-a-support-bundle",
		`"Move a pod"`:     "kubernetes-drains#move-a-pod",
		"volumes grow":     "kubernetes-chart#grow-the-volumes",
		"active directory": "ldap",
		"backup":           "backup",
		"NoQuorum":         "troubleshooting#cluster",

		"the blob is missing or corrupt on this node": "troubleshooting#pulls",
	} {
		if hits := search(t, query); len(hits) == 0 || hits[0].Reference != want {
			t.Errorf("%s finds %v, want %s first", query, hits[:min(3, len(hits))], want)
		}
	}
}

func TestSearchNeedsTheStartOfAllWords(t *testing.T) {
	for _, query := range []string{"", " ", `""`, "backup xyzzy", "ackup", "\xff", "[a-+"} {
		if hits := search(t, query); len(hits) > 0 {
			t.Errorf("%q finds %v", query, hits[0])
		}
	}
}

func TestExcerptsShowTheMatch(t *testing.T) {
	hits := search(t, "quorum")
	if len(hits) < 10 {
		t.Fatalf("%d hits", len(hits))
	}
	for _, hit := range hits {
		fragments := hit.Fragments("quorum")
		var text strings.Builder
		for _, f := range fragments {
			text.WriteString(f.Text)
			if f.Match != strings.EqualFold(f.Text, "quorum") {
				t.Errorf("%s has the fragment %v", hit.Reference, f)
			}
		}
		if text.String() != hit.Excerpt || !strings.Contains(strings.ToLower(hit.Title+hit.Excerpt), "quorum") {
			t.Errorf("%s has the excerpt %q, and the fragments %v", hit.Reference, hit.Excerpt, fragments)
		}
	}
}
