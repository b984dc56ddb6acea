package appliance_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
)

func TestCorruptManifestIsReportedUntilAPushRepairsIt(t *testing.T) {
	t.Parallel()
	cfg := appliance.Config{Data: filepath.Join(t.TempDir(), "data")}
	layer := []byte("layer")
	n := start(t, cfg)
	n.push("a/b", "1", layer)
	n.stop()
	files, err := filepath.Glob(filepath.Join(cfg.Data, "meta", "*.db"))
	if err != nil || len(files) != 1 {
		t.Fatalf("database files %v, %v", files, err)
	}
	db, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	db = bytes.ReplaceAll(db, []byte("schemaVersion"), []byte("schemaVersioo"))
	if err := os.WriteFile(files[0], db, 0o600); err != nil {
		t.Fatal(err)
	}

	n = start(t, cfg)
	name := "a/b@" + digest.FromBytes(manifestOf(layer)).String()
	report := n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/scrub", "application/json", []byte("{}"))
	if !strings.Contains(report, name) {
		t.Errorf("scrub: %s", report)
	}
	if status := n.status(); !strings.Contains(status, "ManifestsCorrupt") || !strings.Contains(status, name) {
		t.Errorf("status: %s", status)
	}
	n.want(http.StatusInternalServerError, http.MethodGet, "/v2/a/b/manifests/1", "", nil)
	n.push("a/b", "1", layer)
	n.want(http.StatusOK, http.MethodGet, "/v2/a/b/manifests/1", "", nil)
	eventually(t, "the status is healthy", func() bool { return !strings.Contains(n.status(), "ManifestsCorrupt") })
}
