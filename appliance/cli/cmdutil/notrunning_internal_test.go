package cmdutil

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNoAdviceMakesASecondRegistry(t *testing.T) {
	here := t.TempDir()
	t.Chdir(here)
	start := "skerry serve --data " + filepath.Join(here, "data")
	if text := notRunning("data", nil).Error(); !strings.Contains(text, "new, empty registry there, run: "+start) {
		t.Errorf("before the first start: %s", text)
	}
	text := notRunning("data", []string{"/srv/my data"}).Error()
	if strings.Contains(text, "serve ") || !strings.Contains(text, "add: --data '/srv/my data'") {
		t.Errorf("in another folder: %s", text)
	}
	if err := os.Mkdir("data", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("data/node-id", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if text := notRunning("data", []string{"/srv/other"}).Error(); !strings.Contains(text, "start it with "+start) {
		t.Errorf("after a stop: %s", text)
	}
}
