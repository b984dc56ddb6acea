package node_test

import (
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/blobstore/stall"
	"skerry.dev/skerry/test/faketime"
)

// blockedOutput returns a log output whose queue for audit records is full until unblock.
func blockedOutput(t *testing.T) (output config.Output, unblock func()) {
	t.Helper()
	r, w := io.Pipe()
	unblock = func() { _ = r.Close() }
	t.Cleanup(unblock)
	queue := stall.NewQueue(w)
	output = config.Output{Lines: queue.NewLane(), Records: queue.NewLane()}
	output.Audit = slog.New(slog.NewJSONHandler(output.Records, nil))
	_, _ = output.Records.Write(make([]byte, 1<<20))
	return output, unblock
}

func TestAFullAuditQueueRefusesChangesAndShowsOnAllNodes(t *testing.T) {
	faketime.Parallel(t)
	s := startCluster(t, freeAddresses(t, 2))
	s.takesPush(0, "before")
	s.stops[1]()
	output, unblock := blockedOutput(t)
	s.cfgs[1].Output = output
	s.start(1)

	s.reports(0, "node n1: the log output is blocked")
	n := s.public(1)
	for path, method := range map[string]string{
		"/v2/team/app/blobs/uploads/": http.MethodPost, "/v2/team/app/manifests/before": http.MethodDelete,
		"/apis/skerry.dev/v1/collect": http.MethodPost, "/readyz/writes": http.MethodGet,
	} {
		status, body := n.do(method, path, "application/json", nil)
		if status != http.StatusServiceUnavailable || !strings.Contains(body, "the audit log is blocked") {
			t.Errorf("%s %s: %d %s", method, path, status, body)
		}
	}
	eventually(t, "pulls work", func() bool {
		status, _ := n.do(http.MethodGet, "/v2/team/app/manifests/before", "", nil)
		return status == http.StatusOK
	})
	unblock()
	s.takesPush(1, "after")
}

func TestTheStatusDoesNotCountANodeThatHasJustStopped(t *testing.T) {
	faketime.Parallel(t)
	s := startCluster(t, freeAddresses(t, 3))
	unsettled(t)
	s.stops[2]()
	if away := s.reports(0).Cluster.Away; !slices.Contains(away, "n2") {
		t.Errorf("away: %v, want n2", away)
	}
}

func TestALayerThatAPullMissesShowsInTheStatus(t *testing.T) {
	faketime.Parallel(t)
	n := startWithMetrics(t, appliance.Config{})
	content := []byte("this file will be deleted")
	n.push("team/app", "1", content)
	hex := strings.TrimPrefix(digestOf(content), "sha256:")
	if err := os.Remove(filepath.Join(n.data, "storage", "blobs", "sha256", hex[:2], hex)); err != nil {
		t.Fatal(err)
	}
	n.want(http.StatusInternalServerError, http.MethodGet, blobPath("team/app", content), "", nil)
	if status := n.status(); !strings.Contains(status, `"image":"team/app:1"`) {
		t.Errorf("after the pull: %s", status)
	}
	n.push("team/app", "1", content)
	if status := n.status(); strings.Contains(status, `"missing"`) {
		t.Errorf("after a new push: %s", status)
	}
}
