package cli_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestSystemdKeepsANodeThatWaitsForItsRepair(t *testing.T) {
	data, socket := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "notify")
	p := launch(t, data, nil)
	p.signal(syscall.SIGTERM)
	if err := p.ended(); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(data, "meta", "CURRENT"), "corrupt")
	write(t, filepath.Join(data, "repaired"), fmt.Sprintf(`{"time":%q,"repeats":9}`, time.Now().Format(time.RFC3339)))

	s := listen(t, socket)
	p = spawn(t, data, []string{"NOTIFY_SOCKET=" + socket, "WATCHDOG_USEC=60000000"})
	hears := func(start string) {
		p.eventually("systemd hears "+start, func() bool { return strings.HasPrefix(s.any(), start) })
	}
	hears("READY=1\nSTATUS=MetadataCorrupt: ")
	hears("WATCHDOG=1")
	out, err := exec.CommandContext(t.Context(), "skerry", "mirror", "status", "--data", data).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "is unknown: ") {
		t.Errorf("mirror status takes a partial status for an empty list: %v: %s", err, out)
	}
	if err := os.Remove(filepath.Join(data, "repaired")); err != nil {
		t.Fatal(err)
	}
	hears("READY=1\nSTATUS=reads and writes are served")
}
