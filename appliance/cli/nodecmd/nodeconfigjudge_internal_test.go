package nodecmd

import (
	"errors"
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

	namespaces := filepath.Join(proc, "23", "ns")
	if err := errors.Join(os.Mkdir(namespaces, 0o700), os.Symlink("net:[1]", namespaces+"/net")); err != nil {
		t.Fatal(err)
	}
	if flags := dockerdArgs(proc); flags != nil {
		t.Errorf("the flags of a dockerd in a container count: %q", flags)
	}
}
