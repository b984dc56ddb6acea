package test_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheLongTestsExistAndLeaveTheInvariantsCovered(t *testing.T) {
	list, err := os.ReadFile("rounds/long.txt")
	if err != nil {
		t.Fatal(err)
	}
	invariants, err := os.ReadFile("INVARIANTS.md")
	if err != nil {
		t.Fatal(err)
	}
	declared := map[string]int{}
	declaration := regexp.MustCompile(`\nfunc (Test\w+)\(`)
	err = filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if path == "../bin" || path == "../data" || path == "../dist" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			declared[string(match[1])]++
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range regexp.MustCompile(`(?m)^Test.*`).FindAllString(string(list), -1) {
		if declared[name] != 1 {
			t.Errorf("%d tests have the name %s, want 1", declared[name], name)
		}
		if strings.Contains(string(invariants), "`"+name+"`") {
			t.Errorf("%s guards an invariant, so make test must run it", name)
		}
	}
}

// Only one share runs make all-rounds, so a misplaced call would otherwise be found several commits later.
func TestAllRoundsFindsEachSampledTest(t *testing.T) {
	find := exec.CommandContext(t.Context(), "find", "appliance", "blobstore", "kube", "meta", "raft", "tls", "test",
		"-name", "*_test.go", "-exec", "test/rounds/tests", "{}", "+")
	find.Dir, find.Stderr = "..", t.Output()
	if err := find.Run(); err != nil {
		t.Fatal(err)
	}
}
