package node_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/test/faketime"
)

// unplug leaves an empty directory in the place of the blobs, as an unmount does. plug undoes that, and fails the test
// if anything was written there.
func unplug(t *testing.T, data string) (plug func()) {
	t.Helper()
	dir, aside := filepath.Join(data, "storage"), filepath.Join(t.TempDir(), "disk")
	if err := errors.Join(os.Rename(dir, aside), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		if err := errors.Join(os.Remove(dir), os.Rename(aside, dir)); err != nil {
			t.Fatalf("the directory below the disk must be empty: %v", err)
		}
	}
}

// removeAll removes files of a data directory.
func removeAll(t *testing.T, data string, names ...string) {
	t.Helper()
	for _, name := range names {
		if err := os.RemoveAll(filepath.Join(data, name)); err != nil {
			t.Fatal(err)
		}
	}
}

func (n *node) awaitWrites(status int) {
	n.t.Helper()
	eventually(n.t, "/readyz/writes answers "+http.StatusText(status), func() bool {
		got, _ := n.do(http.MethodGet, "/readyz/writes", "", nil)
		return got == status
	})
}

func (n *node) awaitStatus(text string) {
	n.t.Helper()
	eventually(n.t, "the status has "+text, func() bool { return strings.Contains(n.status(), text) })
}

func TestAMissingDiskIsAwaited(t *testing.T) {
	t.Parallel()
	for _, when := range []string{"while running", "at the start", "at the start, without marks"} {
		faketime.Run(t, when, func(t *testing.T) {
			cfg, content := appliance.Config{Data: t.TempDir(), LogSegmentBytes: mib}, []byte("before")
			n := start(t, cfg)
			n.push("a/b", "1", content)
			if when != "while running" {
				n.stop()
			}
			if strings.HasSuffix(when, "without marks") {
				removeAll(t, cfg.Data, "storage-disk", "storage/disk-id")
			}
			plug := unplug(t, cfg.Data)
			if when != "while running" {
				n = start(t, cfg)
			}
			if status, answer := n.putBlob("a/b", []byte("more")); status != http.StatusServiceUnavailable {
				t.Errorf("a push is answered with %d %s", status, answer)
			}
			n.want(http.StatusServiceUnavailable, http.MethodGet, "/readyz/writes", "", nil)
			n.want(http.StatusServiceUnavailable, http.MethodGet, blobPath("a/b", content), "", nil)
			n.want(http.StatusOK, http.MethodGet, "/v2/a/b/manifests/1", "", nil)
			n.want(http.StatusOK, http.MethodGet, "/readyz", "", nil)
			n.awaitStatus("skerry disk --accept")
			if m := n.want(http.StatusOK, http.MethodGet, "/metrics", "", nil); !strings.Contains(m, "disk_usable 0") {
				t.Error("no metric reports the disk")
			}
			plug()
			n.awaitWrites(http.StatusOK)
			n.want(http.StatusOK, http.MethodGet, blobPath("a/b", content), "", nil)
			n.push("a/b", "2", []byte("after"))
		})
	}
}

func TestAnAcceptedEmptyDiskTakesPushesAndReportsItsLoss(t *testing.T) {
	faketime.Parallel(t)
	content := []byte("before")
	n := start(t, appliance.Config{Data: t.TempDir(), LogSegmentBytes: mib})
	n.push("a/b", "1", content)
	unplug(t, n.data)
	n.awaitWrites(http.StatusServiceUnavailable)
	if err := datadir.AcceptDisk(n.data); err != nil {
		t.Fatal(err)
	}
	n.awaitWrites(http.StatusOK)
	n.awaitStatus("most blobs of this node are missing")
	n.push("a/b", "1", content)
	eventually(t, "the problem ends", func() bool { return !strings.Contains(n.status(), "most blobs") })
}

func TestTheDiskOfAnotherRegistryIsLeftAlone(t *testing.T) {
	faketime.Parallel(t)
	other := start(t, appliance.Config{Data: t.TempDir(), LogSegmentBytes: mib})
	other.push("a/b", "1", []byte("theirs"))
	other.stop()
	n := start(t, appliance.Config{Data: t.TempDir(), LogSegmentBytes: mib})
	n.stop()
	fresh := appliance.Config{Data: t.TempDir(), Listen: "127.0.0.1:0"}
	for _, data := range []string{n.data, fresh.Data} {
		storage := filepath.Join(data, "storage")
		if err := errors.Join(os.RemoveAll(storage), os.Symlink(filepath.Join(other.data, "storage"), storage)); err != nil {
			t.Fatal(err)
		}
	}
	_, err := appliance.Open(t.Context(), forTest(fresh), discardLogger())
	if !strings.Contains(fmt.Sprint(err), "empty storage/") {
		t.Errorf("first start: %v", err)
	}
	n = start(t, appliance.Config{Data: n.data, LogSegmentBytes: mib})
	n.want(http.StatusServiceUnavailable, http.MethodGet, "/readyz/writes", "", nil)
	n.awaitStatus("blobs of another node or registry")
}

func TestANodeWithoutItsDiskServesTheBlobsOfOthers(t *testing.T) {
	faketime.Parallel(t)
	var data string
	all, client, password := startThree(t, func(i int, c *appliance.Config) {
		if i == 0 {
			data = c.Data
		}
	})
	n := &node{t: t, url: "https://" + all[0].Addr().String(), password: password, over: client}
	other := &node{t: t, url: "https://" + all[1].Addr().String(), password: password, over: client}
	small, large := []byte("small"), layer(1, mib)
	n.push("a/b", "1", small)
	n.push("a/b", "2", large)
	plug := unplug(t, data)
	other.awaitStatus("the disk for blobs of node n0")
	other.push("a/b", "3", []byte("meanwhile"))
	for _, content := range [][]byte{small, large, []byte("meanwhile")} {
		if got := n.want(http.StatusOK, http.MethodGet, blobPath("a/b", content), "", nil); got != string(content) {
			t.Error("wrong bytes")
		}
	}
	plug()
	n.awaitWrites(http.StatusOK)
	if m := n.want(http.StatusOK, http.MethodGet, "/metrics", "", nil); strings.Contains(m, "_lost_total 1") ||
		strings.Contains(m, "_lost_total 2") {
		t.Error("copies on the missing disk were recorded as lost")
	}
}

func TestOneBadFileDoesNotEndASweep(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), LogSegmentBytes: mib, Grace: 1})
	var files []string
	for _, content := range []string{"first", "second"} {
		if status, answer := n.putBlob("a/b", []byte(content)); status != http.StatusCreated {
			t.Fatalf("push: %d %s", status, answer)
		}
		hex := strings.TrimPrefix(digestOf([]byte(content)), "sha256:")
		files = append(files, filepath.Join(n.data, "storage", "blobs", "sha256", hex[:2], hex))
	}
	if err := errors.Join(os.Remove(files[0]), os.Mkdir(files[0], 0o700)); err != nil { // unlink refuses a directory
		t.Fatal(err)
	}
	eventually(t, "the second blob is removed", func() bool {
		n.do(http.MethodPost, "/apis/skerry.dev/v1/collect", "application/json", []byte("{}"))
		_, err := os.Stat(files[1])
		return errors.Is(err, os.ErrNotExist)
	})
}
