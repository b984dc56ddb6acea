package node_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

// during fails the test if is is true at any time for a while.
func during(t *testing.T, what string, is func() bool) {
	t.Helper()
	for range 20 {
		if is() {
			t.Fatal(what)
		}
		<-time.After(20 * time.Millisecond)
	}
}

func TestMaintenanceWaitsForItsWindow(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{
		Data: filepath.Join(t.TempDir(), "data"), Grace: time.Millisecond, CollectEvery: 10 * time.Millisecond,
		MaintenanceWindows: closedWindow(),
	}
	n := start(t, cfg)
	n.push("a/b", "1", []byte("good"))
	n.stop()
	if err := os.WriteFile(blobFile(cfg.Data, []byte("good")), []byte("evil"), 0o600); err != nil {
		t.Fatal(err)
	}
	overdue := []byte(`{"done":"2020-01-01T00:00:00Z"}`)
	if err := os.WriteFile(filepath.Join(cfg.Data, "scrub"), overdue, 0o600); err != nil {
		t.Fatal(err)
	}

	n = start(t, cfg)
	scrubbed := func() bool {
		return strings.Contains(n.status(), `"quarantined":["`+digest.FromString("good").String())
	}
	blobs := func() uint64 {
		s, err := n.a.Parts().Meta.Stats()
		if err != nil {
			t.Fatal(err)
		}
		return uint64(s.Blobs)
	}
	junk := func(content string) {
		if status, answer := n.putBlob("a/b", []byte(content)); status != http.StatusCreated {
			t.Fatalf("push: %d %s", status, answer)
		}
	}
	junk("junk")
	during(t, "a task ran outside of its window", func() bool { return scrubbed() || blobs() != 2 })
	n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/collect", "application/json", []byte("{}"))
	if blobs() != 1 {
		t.Error("a collection that a person asked for removed nothing")
	}

	junk("more junk")
	cfg.MaintenanceWindows, cfg.Listen, cfg.TLS, cfg.Node = nil, "127.0.0.1:0", config.TLSOff, "test"
	cfg.DiskSoft, cfg.DiskHigh, cfg.DiskCritical = 100, 100, 100
	if err := n.a.Reload(cfg); err != nil {
		t.Fatal(err)
	}
	eventually(t, "both tasks run", func() bool { return scrubbed() && blobs() == 1 })
}
