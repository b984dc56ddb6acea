package early

import (
	"bytes"
	"os/exec"
	"testing"

	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/test/skerry"
)

// traced runs the program, and returns what the runtime reports about initializers and garbage collections.
func traced(t *testing.T, command string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), skerry.Binary(t), command)
	cmd.Env = []string{
		"GODEBUG=inittrace=1,gctrace=1", "HOME=" + t.TempDir(), "SKERRY_DATA=" + t.TempDir(), "SKERRY_CONFIG=/dev/null",
	}
	out, err := cmd.CombinedOutput()
	if !bytes.Contains(out, []byte("init runtime ")) {
		t.Fatalf("%v: no trace in %s", err, out)
	}
	return out
}

func TestTheDeltaWorkerStartsBeforeTheLargeLibraries(t *testing.T) {
	out := traced(t, child.Command)
	if bytes.Contains(out, []byte("init net/http ")) || !bytes.Contains(out, []byte("only for skerry serve")) {
		t.Errorf("the worker did not run before net/http was initialized:\n%s", out)
	}
}

func TestAShortCommandCollectsNoGarbage(t *testing.T) {
	if out := traced(t, "version"); bytes.Contains(out, []byte("gc 1 @")) {
		t.Errorf("the collector ran:\n%s", out)
	}
}
