package manual_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/manual"
)

// paragraphs returns the paragraphs of a file after the first one, which is a comment.
func paragraphs(t *testing.T, file string) []string {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(content)), "\n\n")[1:]
}

func search(t *testing.T, query string) []manual.Hit {
	t.Helper()
	hits, err := manual.Search(query)
	if err != nil {
		t.Fatal(err)
	}
	return hits
}

// best returns the references of the first n hits.
func best(t *testing.T, query string, n int) (references []string) {
	t.Helper()
	hits := search(t, query)
	for _, hit := range hits[:min(n, len(hits))] {
		references = append(references, hit.Reference)
	}
	return references
}

func TestSearchAnswersOperators(t *testing.T) {
	const answeredMin = 39
	queries, answered := paragraphs(t, "testdata/queries.txt"), 0
	for _, paragraph := range queries {
		lines := strings.Split(paragraph, "\n")
		query, answers := lines[0], strings.Fields(lines[2])
		for _, answer := range answers {
			if err := resolve(answer); err != nil {
				t.Error(err)
			}
		}
		found := best(t, query, 3)
		if slices.ContainsFunc(found, func(reference string) bool { return slices.Contains(answers, reference) }) {
			answered++
		} else {
			t.Logf("%s\nfinds %s\nwant one of %s", query, found, answers)
		}
	}
	t.Logf("%d of %d queries have their answer in the first three hits", answered, len(queries))
	if answered < answeredMin {
		t.Errorf("want at least %d", answeredMin)
	}
}

func TestSearchPutsTheBestSectionFirst(t *testing.T) {
	for query, want := range map[string]string{
		"SUPPORT  bundle":           "troubleshooting#collect-a-support-bundle",
		`"Move a pod"`:              "kubernetes-operate#move-a-pod",
		"volume growing":            "kubernetes-operate#grow-the-volumes",
		"add new user":              "access#add-a-user",
		"join another node":         "cluster#add-a-node-with-a-join-token",
		"NO_PROXY=localhost":        "configuration#use-an-outgoing-http-proxy",
		"backup":                    "backup",
		"encrypt backups xyzzy":     "backup#encrypt-backups",
		"hardwrae requirments":      "sizing#hardware-requirements",
		"opentele":                  "monitoring#traces-with-opentelemetry",
		"skerry_backup_age_seconds": "reference#metrics",

		strings.Repeat("xyzzy ", 1e5) + "support bundle": "troubleshooting#collect-a-support-bundle",
	} {
		if found := best(t, query, 3); slices.Index(found, want) != 0 {
			t.Errorf("%.50s finds %s, want %s first", query, found, want)
		}
	}
}

func TestSearchIgnoresSpacesAndHyphensInWords(t *testing.T) {
	for _, query := range []string{"airgap", "air gap", "air-gapped", "AirGapped"} {
		if found := best(t, query, 3); !slices.Contains(found, "air-gaps#transfer-images-across-an-air-gap") {
			t.Errorf("%s finds %s", query, found)
		}
	}
}

func TestSearchFindsEachProblemByItsReason(t *testing.T) {
	for _, row := range problem.Rows() {
		if found := best(t, string(row.Reason), 3); !slices.Contains(found, row.Section()) {
			t.Errorf("%s finds %s", row.Reason, found)
		}
	}
}

func TestSearchFindsNothingForOtherSubjects(t *testing.T) {
	for _, query := range []string{"", " ", `""`, "\xff", "[a-+", "xyzzy", "what is the", "how to make a chocolate cake"} {
		if found := best(t, query, 1); len(found) > 0 {
			t.Errorf("%q finds %s", query, found)
		}
	}
}

func TestExcerptsShowTheMatch(t *testing.T) {
	hits := search(t, "quorum")
	if len(hits) < 10 {
		t.Fatalf("%d hits", len(hits))
	}
	hasWord := func(text string) bool { return strings.Contains(strings.ToLower(text), "quorum") }
	for _, hit := range hits {
		var text strings.Builder
		for _, f := range hit.Fragments() {
			text.WriteString(f.Text)
			if f.Match != hasWord(f.Text) {
				t.Errorf("%s has the fragment %v", hit.Reference, f)
			}
		}
		if text.String() != hit.Excerpt || !hasWord(hit.Title+hit.Excerpt) {
			t.Errorf("%s has the excerpt %q, and the fragments %v", hit.Reference, hit.Excerpt, hit.Fragments())
		}
	}
}
