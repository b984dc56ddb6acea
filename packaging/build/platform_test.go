package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// fakeGo replaces "go build LDFLAGS -o FILE .". Its program is a script that prints its platform.
const fakeGo = `#!/bin/sh
printf '#!/bin/sh\necho %s\n' "$GOOS/$GOARCH" >"$4" && chmod +x "$4"
`

func TestEachPlatformGetsItsOwnProgram(t *testing.T) {
	tools := t.TempDir()
	if err := os.WriteFile(filepath.Join(tools, "go"), []byte(fakeGo), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", tools+":"+os.Getenv("PATH"))

	j := buildJob{root: "../..", out: t.TempDir(), stage: t.TempDir(), version: "1.2.3", laptops: true}
	j.archs = []string{"amd64", "arm64"}
	if err := j.compile(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := j.programs(); err != nil {
		t.Fatal(err)
	}

	for suffix, want := range map[string]string{
		"linux_amd64": "linux/amd64", "linux_arm64": "linux/arm64",
		"windows_amd64.exe": "windows/amd64", "darwin_arm64": "darwin/arm64",
	} {
		if program, err := os.ReadFile(j.artifact(suffix)); err != nil || !strings.Contains(string(program), want) {
			t.Errorf("%s is %q, want the program for %s: %v", suffix, program, want, err)
		}
	}
}

// The test itself stands in for each program.
func TestTheChecksumsCoverEachProgramAndItsBillOfMaterials(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for laptops, want := range map[bool][]string{
		false: {"amd64.cdx.json", "linux_amd64"},
		true: {
			"amd64.cdx.json", "darwin_arm64", "darwin_arm64.cdx.json", "linux_amd64",
			"windows_amd64.cdx.json", "windows_amd64.exe",
		},
	} {
		j := buildJob{out: t.TempDir(), stage: t.TempDir(), version: "1.2.3", archs: []string{"amd64"}, laptops: laptops}
		for _, p := range j.platforms() {
			if err := os.Symlink(program, j.stagePath("skerry-"+p.name())); err != nil {
				t.Fatal(err)
			}
		}
		for _, step := range []func() error{j.programs, j.boms, j.sums} {
			if err := step(); err != nil {
				t.Fatal(err)
			}
		}

		sums, err := os.ReadFile(filepath.Join(j.out, sumsFile))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for line := range strings.Lines(string(sums)) {
			_, suffix, _ := strings.Cut(strings.TrimSpace(line), "  skerry_1.2.3_")
			got = append(got, suffix)
		}
		if !slices.Equal(got, want) {
			t.Errorf("laptops %v: the checksums cover %q, want %q", laptops, got, want)
		}
	}
}
