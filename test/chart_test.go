package test_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestChartHasCurrentCopiesOfManifests(t *testing.T) {
	fresh := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "../packaging/tools/chart-files", fresh).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	for _, dir := range []string{"base", "crds"} {
		got := regularFiles(t, filepath.Join("../packaging/helm", dir))
		for name, want := range regularFiles(t, filepath.Join(fresh, dir)) {
			if got[name] != want {
				t.Errorf("the chart's %s/%s differs from its source: edit packaging/kubernetes, and run make chart", dir, name)
			}
			delete(got, name)
		}
		for name := range got {
			t.Errorf("the chart's %s/%s has no source: run make chart", dir, name)
		}
	}
}

// Flux drops symbolic links when it reads a repository.
func TestManifestsHaveNoLinks(t *testing.T) {
	for _, dir := range []string{"helm", "kubernetes", "openshift"} {
		regularFiles(t, filepath.Join("../packaging", dir))
	}
}

// regularFiles returns the contents of the files below dir, by their paths in it. A link fails the test.
func regularFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	contents := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if !d.Type().IsRegular() {
			t.Fatalf("%s/%s is not a regular file", dir, name)
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		contents[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return contents
}
