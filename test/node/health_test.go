package node_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
)

func TestALayerThatTheScrubMissesIsCritical(t *testing.T) {
	t.Parallel()
	const findings = "skerry_health_findings"
	n := startWithMetrics(t, appliance.Config{})
	content := []byte("this file will be deleted")
	n.push("team/app", "1", content)
	before := n.metric(findings, "level", "critical") // not 0 if the data directory is in memory
	hex := strings.TrimPrefix(digestOf(content), "sha256:")
	if err := os.Remove(filepath.Join(n.data, "storage", "blobs", "sha256", hex[:2], hex)); err != nil {
		t.Fatal(err)
	}
	n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/scrub", "application/json", []byte("{}"))
	got := n.metric(findings, "level", "critical")
	if got != before+1 || !strings.Contains(n.status(), `"image":"team/app:1"`) {
		t.Errorf("%v critical findings, and %v before; the status is %s", got, before, n.status())
	}
	n.push("team/app", "1", content)
	if got := n.metric(findings, "level", "critical"); got != before {
		t.Errorf("%v critical findings after a new push, want %v", got, before)
	}
}
