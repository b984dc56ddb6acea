package problem_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api/problem"
)

var update = flag.Bool("update", false, "rewrite the list in the manual")

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEachReasonHasItsRemedyInTheManual(t *testing.T) {
	sections := map[problem.Topic]string{}
	for section := range strings.SplitSeq(read(t, "../../doc/troubleshooting.md"), "\n##") {
		heading, _, _ := strings.Cut(strings.TrimLeft(section, "# "), "\n")
		sections[problem.Topic(strings.ToLower(strings.ReplaceAll(heading, " ", "-")))] = section
	}
	seen := map[problem.Reason]bool{}
	for _, row := range problem.Rows() {
		if !strings.Contains(sections[row.Topic], "`"+string(row.Reason)+"`") {
			t.Errorf("%s lacks %s", row.Manual(), row.Reason)
		}
		if seen[row.Reason] {
			t.Errorf("%s has two rows", row.Reason)
		}
		seen[row.Reason] = true
	}
}

func TestReference(t *testing.T) {
	const file, mark = "../../doc/problems.md", "<!-- made by go test ./appliance/api/problem -update -->\n"
	have := read(t, file)
	before, _, _ := strings.Cut(have, mark)
	var want strings.Builder
	want.WriteString(before + mark + "| Reason | Level | Meaning |\n|---|---|---|\n")
	for _, row := range problem.Rows() {
		level := string(row.Level)
		if row.Has(problem.Degrades) {
			level += ", degrades"
		}
		fmt.Fprintf(&want, "| [`%s`](troubleshooting.md#%s) | %s | %s |\n", row.Reason, row.Topic, level, row.Title)
	}
	if *update {
		if err := os.WriteFile(file, []byte(want.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if have != want.String() {
		t.Errorf("%s is out of date; run this test with -update", file)
	}
}

func TestAReasonOfANewerVersionIsAWarning(t *testing.T) {
	if p := problem.Reason("OfTomorrow").New("x"); p.Level != problem.Warning || p.Title == "" || p.Manual == "" {
		t.Errorf("%+v", p)
	}
}

func TestOnlyReleasedReasonsDegrade(t *testing.T) {
	released := strings.ReplaceAll(read(t, "../../../test/promises/values.txt"), "\n", ",")
	for _, row := range problem.Rows() {
		if row.Has(problem.Degrades) && !strings.Contains(released, " "+string(row.Reason)+",") {
			t.Errorf("%s would stop upgrades of OpenShift, which no release has done for it", row.Reason)
		}
	}
}
