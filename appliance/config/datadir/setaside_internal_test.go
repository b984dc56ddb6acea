package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAnInterruptedSetAsideMovesAllOrNothing(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	names := registryFiles()
	for moved := range len(names) + 1 {
		d, err := Open(t.TempDir())
		must(err)
		must(d.Mkdir(settingAside))
		for i, name := range append(registryFiles(), "skerry.yaml") {
			if i < moved {
				name = filepath.Join(settingAside, name)
			}
			must(os.WriteFile(d.Join(name), nil, 0o600))
		}
		must(d.Renew())
		for _, name := range names {
			aside, err := filepath.Glob(d.Join("unused-*/" + name))
			must(err)
			if d.has(name) != (moved == 0) || len(aside) != min(moved, 1) {
				t.Errorf("after %d moves, %s is in its place: %t, and at %v", moved, name, d.has(name), aside)
			}
		}
		if d.has(settingAside) || !d.has("skerry.yaml") {
			t.Errorf("after %d moves, the work is unfinished, or a foreign file is gone", moved)
		}
		must(d.Close())
	}
}
