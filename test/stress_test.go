package test_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// fakeGoTest gets -c -o FILE PACKAGE.
const fakeGoTest = `#!/bin/sh
echo "built $4"
case $4 in
./broken) exit 1 ;;
./empty) ;;
*) echo "tests of $4" >"$3" ;;
esac
`

// fakeTally gets -summary FILE STAGE. It records the other children of its parent, which are the busy processes.
const fakeTally = `#!/bin/sh
echo "ran $(cat "$ROUND_TESTS") with $ROUND_SEED"
grep -ls "^PPid:.$PPID\$" /proc/[0-9]*/status | grep -v "/$$/" >busy
case "$ROUND_PKG $ROUND_SEED" in
"./flaky 8") printf '%s\n' '--- FAIL: TestOne' '--- FAIL: TestTwo' '0 passed, 2 failed' >"$2"; exit 1 ;;
./killed*) exit 137 ;;
esac
`

// runStress runs test/stress with variables in a fake checkout.
func runStress(t *testing.T, variables string) (dir, output string, code int) {
	t.Helper()
	dir = t.TempDir()
	writeFiles(t, dir, map[string]string{
		"test/stress": filesText(t, "test/stress"), "go-test": fakeGoTest, "bin/tally": fakeTally,
	})
	output, code = runIn(t, dir, "sh", "-c", "REPEAT=3 LOAD=0 SEED=7 "+variables+" test/stress ./go-test")
	return dir, output, code
}

func TestStressNamesEachFailureWithItsCommand(t *testing.T) {
	for _, c := range []struct {
		variables string
		code      int
		output    string // a pattern
	}{
		{"PKG='./a ./b/a'", 0, `of ./a with 7.*of ./a with 9.*of ./b/a with 7.*\n\n./a: 3 of 3 .*\n./b/a: 3 of 3 `},
		{
			"PKG='./flaky ./a'", 1,
			`\n\n--- FAIL: TestOne\n--- FAIL: TestTwo\n +make stress PKG=./flaky SEED=8 REPEAT=1 LOAD=0\n` +
				`./flaky: 2 of 3 .*\n./a: 3 of 3 `,
		},
		{"PKG=./flaky RUN='One|Two'", 1, `SEED=8 REPEAT=1 LOAD=0 RUN='One\|Two'\n`},
		{"PKG=./killed", 1, `FAIL: ./killed ended without a summary.*0 of 3 `},
		{"PKG='./a ./broken'", 1, `built ./broken\n$`},
		{"PKG=./empty", 2, `./empty has no tests`},
		{"PKG=./a REPEAT=0", 2, `^REPEAT is "0"`},
		{"PKG=./a LOAD=high", 2, `^LOAD is "high"`},
	} {
		_, out, code := runStress(t, c.variables)
		if code != c.code || !regexp.MustCompile("(?s)"+c.output).MatchString(out) {
			t.Errorf("%s: exit code %d, want %d and the output %s; got:\n%s", c.variables, code, c.code, c.output, out)
		}
	}
}

func TestStressBuildsOnceAndEndsItsLoad(t *testing.T) {
	dir, out, code := runStress(t, "PKG=./a LOAD=2")
	if code != 0 || strings.Count(out, "built ./a") != 1 || strings.Count(out, "ran tests") != 3 {
		t.Fatalf("exit code %d, want 0, one build and three rounds:\n%s", code, out)
	}

	list, err := os.ReadFile(filepath.Join(dir, "busy"))
	if err != nil {
		t.Fatal(err)
	}
	busy := strings.Fields(string(list))
	if len(busy) != 2 {
		t.Errorf("busy processes %q, want 2", busy)
	}
	for _, status := range busy {
		if _, err := os.Stat(status); err == nil {
			t.Errorf("the process of %s is left", status)
		}
	}
}
