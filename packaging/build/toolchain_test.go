package main

import (
	"os"
	"runtime"
	"strings"
	"testing"
)

func TestAnOlderGoGetsAWarning(t *testing.T) {
	t.Setenv("GOTOOLCHAIN", "local")
	for named, warns := range map[string]bool{"go1.999.1": true, "go1.27.0": false, "go1.21.100": false} {
		j := buildJob{root: t.TempDir()}
		module := "module example.org/m\n\ngo 1.21.0\n\ntoolchain " + named + "\n"
		if err := os.WriteFile(j.source("go.mod"), []byte(module), 0o600); err != nil {
			t.Fatal(err)
		}

		var said strings.Builder
		if err := j.warnOfOldGo(t.Context(), &said); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(said.String(), named) != warns {
			t.Errorf("%s, with the toolchain line %s: %q", runtime.Version(), named, said.String())
		}
	}
}

func TestSourcesWithoutAModuleAreAnError(t *testing.T) {
	var said strings.Builder
	if err := (buildJob{root: t.TempDir()}).warnOfOldGo(t.Context(), &said); err == nil {
		t.Errorf("no error, and the output %q", said.String())
	}
}
