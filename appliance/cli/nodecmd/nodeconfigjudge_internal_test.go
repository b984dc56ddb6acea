package nodecmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// dockerd does not start if a flag and daemon.json set the same option.
func TestFlagsOfDockerdCount(t *testing.T) {
	proc := t.TempDir()
	for pid, line := range map[string]string{
		"1": "/sbin/init\x00", "23": "/usr/sbin/dockerd\x00-H\x00fd://\x00--registry-mirror=https://x.example\x00",
	} {
		if err := os.Mkdir(filepath.Join(proc, pid), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(proc, pid, "cmdline"), []byte(line), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, err := judgeDocker(t.Context(), dockerdArgs(proc))
	if err == nil || !strings.Contains(err.Error(), "--registry-mirror") {
		t.Errorf("a mirror among its flags: %v", err)
	}
}
