package node_test

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"skerry.dev/skerry/appliance"
)

// withoutDescriptors calls f while this process cannot open files. The test must not be parallel.
func withoutDescriptors(t *testing.T, f func()) {
	t.Helper()
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before); err != nil {
			t.Error(err)
		}
	}()
	f()
}

func TestExhaustedDescriptorsAreNoFailedDisk(t *testing.T) {
	n := start(t, appliance.Config{Data: t.TempDir()})
	content := make([]byte, mib)
	n.push("a/b", "1", content)
	n.status() // leaves a connection open for the next requests
	withoutDescriptors(t, func() {
		_ = n.a.Parts().Storage.WatchDisk() // the status has the result
		if _, body := n.do(http.MethodGet, "/readyz/writes", "", nil); !strings.Contains(body, "open-files failed") {
			t.Errorf("probe: %s", body)
		}
		if s := n.status(); !strings.Contains(s, "NoFileDescriptors") || strings.Contains(s, "DiskFailed") {
			t.Errorf("status: %s", s)
		}
		n.want(http.StatusOK, http.MethodGet, "/v2/a/b/manifests/1", "", nil)
		body := n.want(http.StatusServiceUnavailable, http.MethodGet, blobPath("a/b", content), "", nil)
		if !strings.Contains(body, "no free file descriptors") {
			t.Errorf("pull of a blob: %s", body)
		}
	})
	n.want(http.StatusOK, http.MethodGet, blobPath("a/b", content), "", nil)
	eventually(t, "the problem ends", func() bool { return !strings.Contains(n.status(), "NoFileDescriptors") })
	n.push("a/b", "2", []byte("later"))
}
