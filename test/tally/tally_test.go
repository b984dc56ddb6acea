package main

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestEveryWayToEndIsCounted runs go test on packages that end in each of the
// ways a package can end.
func TestEveryWayToEndIsCounted(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		pkg            string
		passed, failed int
		says           string
	}{
		{"passes", 3, 0, "ok   ends/passes: 3 passed"},
		{"fails", 2, 2, "one is not two"},
		{"panics", 1, 1, "panic: out of luck"},
		{"hangs", 1, 1, "panic: test timed out"},
		{"exits", 1, 1, "FAIL ends/exits"},
		{"exitsafter", 1, 1, "FAIL ends/exitsafter"},
		{"skips", 1, 1, "not today"},
		{"breaks", 0, 1, "undefined: missing"},
		{"empty", 0, 1, ""},
		{"absent", 0, 1, "FAIL"},
	} {
		t.Run(c.pkg, func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), "go", "test", "-json", "-vet=off", "-timeout=2s", "./"+c.pkg)
			cmd.Dir = "testdata/ends"
			var out strings.Builder
			got, err := follow(cmd, &progressPrinter{to: &out})
			for _, p := range got.close(err == nil) {
				report(&progressPrinter{to: &out}, p)
			}
			if got.passed != c.passed || got.failed != c.failed {
				t.Errorf("%d passed, %d failed, want %d and %d:\n%s", got.passed, got.failed, c.passed, c.failed, &out)
			}
			if !strings.Contains(out.String(), c.says) {
				t.Errorf("output does not say %q:\n%s", c.says, &out)
			}
		})
	}
}

// TestStageWithoutEventsCountsAsOneTest has the exit status decide.
func TestStageWithoutEventsCountsAsOneTest(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		command        string
		passed, failed int
	}{
		{"true", 1, 0},
		{"false", 0, 1},
		{"no-such-command-anywhere", 0, 1},
	} {
		got, err := follow(exec.CommandContext(t.Context(), c.command), &progressPrinter{to: io.Discard})
		got.close(err == nil)
		if got.passed != c.passed || got.failed != c.failed {
			t.Errorf("%s: %d passed, %d failed, want %d and %d", c.command, got.passed, got.failed, c.passed, c.failed)
		}
	}
}

// TestKilledStageCountsWhatWasRunning cuts the events off in the middle, as
// when go test itself is killed.
func TestKilledStageCountsWhatWasRunning(t *testing.T) {
	t.Parallel()
	var c stageResult
	for _, e := range []event{
		{Action: "start", Package: "p"},
		{Action: "run", Package: "p", Test: "TestDone"},
		{Action: "pass", Package: "p", Test: "TestDone"},
		{Action: "run", Package: "p", Test: "TestCut"},
		{Action: "start", Package: "q"},
	} {
		c.add(e)
	}
	if cut := c.close(false); len(cut) != 2 {
		t.Errorf("%d packages were cut off, want p and q", len(cut))
	}
	if c.passed != 1 || c.failed != 2 {
		t.Errorf("%d passed, %d failed, want 1 and 2 (the test in p, and q)", c.passed, c.failed)
	}
}

// TestStagesWaitForOneAnother has each stage count how many run beside it.
func TestStagesWaitForOneAnother(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "make")
	const script = `#!/bin/sh
cd "${0%/*}" && touch "running-$4" && sleep 0.1 && ls -d running-* | wc -l >"saw-$4" && rm "running-$4"
`
	if err := os.WriteFile(program, []byte(script), 0o700); err != nil { //nolint:gosec // it is run
		t.Fatal(err)
	}
	t.Setenv("MAKE", program)
	passed, failed := run(t.Context(), &progressPrinter{to: io.Discard}, []string{"a", "b+c+d+e+f"}, 2).sum()
	if passed != 6 || failed != 0 {
		t.Fatalf("%d passed, %d failed, want 6 and 0", passed, failed)
	}
	most := ""
	for name := range strings.SplitSeq("abcdef", "") {
		b, err := os.ReadFile(filepath.Join(dir, "saw-"+name))
		if err != nil {
			t.Fatal(err)
		}
		most = max(most, strings.TrimSpace(string(b)))
	}
	if most > "2" {
		t.Errorf("%s stages ran at once, want at most 2", most)
	}
}

// TestTheEndNamesEachFailure has a stage with a failed test, and one that fails without any test.
func TestTheEndNamesEachFailure(t *testing.T) {
	program := filepath.Join(t.TempDir(), "make")
	const script = `#!/bin/sh
[ "$4" = lint ] || { cd testdata/ends && go test -json -vet=off ./panics; }
exit 1
`
	if err := os.WriteFile(program, []byte(script), 0o700); err != nil { //nolint:gosec // it is run
		t.Fatal(err)
	}
	t.Setenv("MAKE", program)
	out := run(t.Context(), &progressPrinter{to: io.Discard}, []string{"unit", "lint"}, 1)
	end := regexp.MustCompile(`^  unit +\d+ s +\d+ s of CPU\n  lint +\d+ s +\d+ s of CPU\n` +
		`--- FAIL: Test\w+ in ends/panics \| panic: out of luck.*\n--- FAIL: make lint\n1 passed, 2 failed\n$`)
	if !end.MatchString(out.String()) {
		t.Errorf("the summary lacks the times, the failures or the sum:\n%s", out)
	}
}

func TestProgressIsShownOnlyAfterSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got strings.Builder
		out := &progressPrinter{to: &got}
		time.AfterFunc(15*time.Second, func() {
			var c stageResult
			c.line(out, `{"Action": "pass", "Package": "p", "Test": "TestOne"}`)
			c.line(out, "a message\n")
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		out.showProgress(ctx)
		const want = `a message
... compiling and testing for 35s: 1 tests done
... compiling and testing for 55s: 1 tests done
`
		if got.String() != want {
			t.Errorf("got:\n%s\nwant:\n%s", &got, want)
		}
	})
}
