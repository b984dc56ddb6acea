package early

import (
	"bytes"
	"os/exec"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"

	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/test/skerry"
)

// traced runs the program, and returns what the runtime reports about initializers and garbage collections.
func traced(t *testing.T, command string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), skerry.Binary(t), command)
	cmd.Env = []string{"GODEBUG=inittrace=1,gctrace=1", "HOME=" + t.TempDir(), "SKERRY_DATA=" + t.TempDir()}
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

func TestOnlyTheFirstCollectionIsDelayed(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	delayFirstCollection()
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for range 10_000 {
		runtime.GC()
		metrics.Read(percent)
		if percent[0].Value.Uint64() == 100 {
			return
		}
	}
	t.Errorf("the percentage stays at %d", percent[0].Value.Uint64())
}
