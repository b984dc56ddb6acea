package test_test

import (
	"os"
	"testing"

	"golang.org/x/mod/modfile"
)

func TestGoModHasNothingThatGoInstallRejects(t *testing.T) {
	text, err := os.ReadFile("../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	f, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range f.Replace {
		t.Errorf("go.mod replaces %s; remove the directive, because go install rejects it", r.Old.Path)
	}
	for _, e := range f.Exclude {
		t.Errorf("go.mod excludes %s; remove the directive, because go install rejects it", e.Mod.Path)
	}
}
