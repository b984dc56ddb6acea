// Package fipstest runs tests in FIPS mode, which a process can enter only at its start.
package fipstest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/fips"
)

// Run calls test in a process with the mode "on" or "only". It must be all that the top-level test t does.
func Run(t *testing.T, mode string, test func(*testing.T)) {
	t.Helper()
	if fips.Mode() == mode {
		test(t)
		return
	}
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.v", "-test.run=^"+t.Name()+"$") //nolint:gosec // ours
	cmd.Env = append(os.Environ(), "GODEBUG=fips140="+mode, "GORACE=atexit_sleep_ms=0")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("with fips140=%s: %v\n%s", mode, err, out)
	}
}
