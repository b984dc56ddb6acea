package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance/config"
)

func TestAChangedFileNeedsARestart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	for key, cfg := range map[string]config.Config{
		"storage-key-file": {Storage: config.Storage{KeyFile: path}},
		"storage-ca-file":  {Storage: config.Storage{CAFile: path}},
		"kubeconfig":       {Kubeconfig: path},
	} {
		if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
		files := cfg.StartFiles()
		if changes := files.Changed(); changes != nil {
			t.Errorf("%s has not changed: %v", key, changes)
		}
		if err := os.WriteFile(path, []byte("new"), 0o600); err != nil {
			t.Fatal(err)
		}
		if changes := files.Changed(); len(changes) != 1 || changes[0].Key != key || changes[0].Live {
			t.Errorf("%s has changed: %v", key, changes)
		}
	}
}
