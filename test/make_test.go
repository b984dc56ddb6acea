package test_test

import (
	"regexp"
	"strings"
	"testing"
)

func TestMakeRunSaysBeforeTheBuildThatTheServerNeedsLinux(t *testing.T) {
	tools := t.TempDir()
	writeFiles(t, tools, map[string]string{"uname": "#!/bin/sh\necho Darwin\n"})

	// GO=false ends a build that starts in spite of the check.
	const script = `PATH="$1:$PATH" make "$2" GO=false`
	for _, target := range []string{"run", "cluster-demo"} {
		out, code := runIn(t, "..", "sh", "-c", script, "sh", tools, target)
		if code == 0 || !strings.HasPrefix(out, "Skerry's server needs Linux.") || !strings.Contains(out, "make build") {
			t.Errorf("make %s on a Mac: exit code %d\n%s", target, code, out)
		}
	}
	if out, code := runIn(t, "..", "make", "needs-linux"); code != 0 {
		t.Errorf("the check fails on Linux:\n%s", out)
	}
}

// macOS has GNU make 3.81. That version expands an unknown function to nothing, without an error.
func TestTheMakefilesNeedNoLaterMakeThanThatOfMacOS(t *testing.T) {
	later := regexp.MustCompile(`(?m)\$[({](file|let|intcmp) .*|^[\w.-]+ *(!=|::=).*|^\.(ONESHELL|SHELLFLAGS).*|^.*&:.*`)
	names := []string{"Makefile"}
	for _, line := range regexp.MustCompile(`(?m)^include (.*)`).FindAllStringSubmatch(filesText(t, "Makefile"), -1) {
		names = append(names, strings.Fields(line[1])...)
	}
	for _, name := range names {
		for _, found := range later.FindAllString(filesText(t, name), -1) {
			t.Errorf("%s: GNU make 3.81 lacks %s", name, found)
		}
	}
}

// Each further system takes minutes to compile, so CI must not build those programs.
func TestOnlyMakeDistBuildsTheProgramsForLaptops(t *testing.T) {
	for target, want := range map[string]bool{"dist": true, "image": false, "packaging": false} {
		out, code := runIn(t, "..", "make", "--dry-run", target)
		if code != 0 || strings.Contains(out, " -laptops ") != want {
			t.Errorf("make %s: exit code %d; want -laptops: %v\n%s", target, code, want, out)
		}
	}
}
