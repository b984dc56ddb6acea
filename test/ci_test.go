package test_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestEachStageIsInOneRowOfTheTable(t *testing.T) {
	table, code := runIn(t, "..", "make", "-s", "stages")
	if code != 0 {
		t.Fatal(table)
	}
	rows := map[string]int{}
	for line := range strings.Lines(table) {
		row, stages, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if !regexp.MustCompile(`^(test|base|share-\d+)$`).MatchString(row) {
			t.Errorf("the row %q is empty, or .ci/run does not know its name", row)
		}
		for stage := range strings.FieldsSeq(stages) {
			rows[stage]++
		}
	}
	for _, target := range regexp.MustCompile(`(?m)^([\w-]+):`).FindAllStringSubmatch(filesText(t, "test/stages.mk"), -1) {
		stage := target[1]
		if rows[stage] != 1 {
			t.Errorf("the stage %s is in %d rows of the table in the Makefile, want 1", stage, rows[stage])
		}
		delete(rows, stage)
	}
	for stage := range rows {
		t.Errorf("the table in the Makefile has %s, which is no target of test/stages.mk", stage)
	}
}

// fakeMake has two shares. The sum of the passed tests shows which targets have run.
const fakeMake = `#!/bin/sh
case $1 in
-s) printf 'test: unit\nbase: lint\nshare-1: race\nshare-2: kube acme\n'; exit ;;
"$BREAKS") exit 2 ;;
"$FAILS") printf '%s\n' '--- FAIL: TestOne' '0 passed, 3 failed' >bin/summary; exit 2 ;;
test) passed=1000 ;;
base) passed=100 ;;
share-1) passed=10 ;;
share-2) passed=1 ;;
esac
printf '%s\n' "  times of $1" "$passed passed, 0 failed" >bin/summary
[ "$1" != "$EXITS" ]
`

const fakeGit = `#!/bin/sh
[ "$1" = rev-list ] && echo "${COMMITS:-2}" || echo "${SHALLOW:-false}"
`

func TestCIRunsTheBaseAndOneShare(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{
		".ci/run":                      filesText(t, ".ci/run"),
		"packaging/tools/unprivileged": fakeMake,
		"make":                         fakeMake,
		"git":                          fakeGit,
	})
	for _, c := range []struct {
		command string
		code    int
		output  string // a pattern
	}{
		{"COMMITS=40 .ci/run", 0, `^Running[^\n]* share-1\n.*CPU\nNot run: share-2: kube acme\n1110 passed, 0 failed\n$`},
		{"COMMITS=41 .ci/run", 0, `^Running[^\n]* share-2\n.*CPU\nNot run: share-1: race\n1101 passed, 0 failed\n$`},
		{".ci/run share-2", 0, `times of test.*times of base.*times of share-2.*\n1101 passed, 0 failed\n$`},
		{".ci/run all", 0, `\ntotal +\d+ s +\d+ s of CPU\n1111 passed, 0 failed\n$`},
		{"FAILS=test .ci/run", 1, `FAIL: TestOne.*\.ci/run share-1\n110 passed, 3 failed\n$`},
		{"BREAKS=share-1 .ci/run all", 1, `this part: make share-1\n.*\.ci/run all\n1101 passed, 1 failed\n$`},
		{"EXITS=base .ci/run", 1, `\n1110 passed, 1 failed\n$`},
		{".ci/run share", 2, `^There is no share "share".*share-1 share-2 or all`},
		{".ci/run share-1 share-2", 2, `one argument`},
		{"SHALLOW=true .ci/run", 2, `lacks the history`},
	} {
		out, code := runIn(t, dir, "sh", "-c", `PATH="$PWD:$PATH" `+c.command)
		if code != c.code || !regexp.MustCompile("(?s)"+c.output).MatchString(out) {
			t.Errorf("%s: exit code %d, want %d and the output %s; got:\n%s", c.command, code, c.code, c.output, out)
		}
	}
}

// runIn runs a command without the variables of the calling make, and returns all its output and its exit code.
func runIn(t *testing.T, dir, name string, args ...string) (string, int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// writeFiles writes executable files below dir.
func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
}
