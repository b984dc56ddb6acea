//go:build system

package node_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
)

// I9: a full disk stops writes, not life. Uploads get 507 while there is still
// room for everything else; with no room at all, pulls go on, and deleting and
// collecting make room again.
func TestAFullDiskStopsWritesNotLife(t *testing.T) {
	t.Parallel()
	data := smallDisk(t, "100m")
	cfg := appliance.Config{
		Data: data, LogSegmentBytes: mib, Grace: time.Millisecond, DiskSoft: 80, DiskHigh: 90, DiskCritical: 95,
	}
	n := start(t, cfg)
	first := []byte("what was there before")
	n.push("full/kept", "1", first)

	// Until the registry itself says that the disk is full.
	pushed := 0
	for ; ; pushed++ {
		content := layer(byte(pushed), 4*mib)
		status, answer := n.putBlob("full/heap", content)
		if status == http.StatusInsufficientStorage {
			if !strings.Contains(answer, "disk") {
				t.Errorf("507 does not say why: %s", answer)
			}
			break
		}
		if status != http.StatusCreated || pushed > 100 {
			t.Fatalf("upload %d: status %d: %s", pushed, status, answer)
		}
		n.want(http.StatusCreated, http.MethodPut, heapTag(pushed), manifestType, manifestOf(content))
	}
	eventually(t, "writes are reported as not ready", func() bool {
		status, _ := n.do(http.MethodGet, "/readyz/writes", "", nil)
		return status == http.StatusServiceUnavailable
	})
	n.want(http.StatusOK, http.MethodGet, "/readyz", "", nil)

	// Somebody else takes the rest, to the last byte.
	hog := filepath.Join(filepath.Dir(data), "hog")
	fillDisk(t, hog)
	eventually(t, "moving a tag is refused too", func() bool {
		status, _ := n.do(http.MethodPut, "/v2/full/kept/manifests/2", manifestType, manifestOf(first))
		return status == http.StatusInsufficientStorage
	})
	if got := n.want(http.StatusOK, http.MethodGet, blobPath("full/kept", first), "", nil); got != string(first) {
		t.Errorf("pulled %q", got)
	}
	n.want(http.StatusOK, http.MethodGet, "/v2/full/kept/manifests/1", "", nil)

	// It also starts on a disk like that.
	n.stop()
	n = start(t, cfg)
	if got := n.want(http.StatusOK, http.MethodGet, blobPath("full/kept", first), "", nil); got != string(first) {
		t.Errorf("pulled %q after a restart", got)
	}

	// Deletes and a collection find room in the reserve.
	for i := range pushed {
		n.want(http.StatusAccepted, http.MethodDelete, heapTag(i), "", nil)
		d := digestOf(manifestOf(layer(byte(i), 4*mib)))
		n.want(http.StatusAccepted, http.MethodDelete, "/v2/full/heap/manifests/"+d, "", nil)
	}
	collect := func() string {
		return n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/collect", "application/json", []byte("{}"))
	}
	eventually(t, "the collection freed the blobs", func() bool {
		collect()
		status, _ := n.do(http.MethodGet, blobPath("full/heap", layer(0, 4*mib)), "", nil)
		return status == http.StatusNotFound
	})
	if err := os.Remove(hog); err != nil {
		t.Fatal(err)
	}
	eventually(t, "pushes work again", func() bool {
		status, _ := n.putBlob("full/kept", []byte("after"))
		return status == http.StatusCreated
	})
	n.push("full/kept", "2", []byte("after"))
	n.stop()
	checkClean(t, data)
}

// Of many small images the deletes take far more metadata than one, and the collection condemns a
// hundred blobs at a time. All of it gets through with no room but half the reserve, and makes room.
func TestAFullDiskIsEmptiedOfManyImages(t *testing.T) {
	t.Parallel()
	const images, layers = 300, 10
	data := smallDisk(t, "160m")
	n := start(t, appliance.Config{
		Data: data, LogSegmentBytes: mib, Grace: time.Millisecond, DiskSoft: 80, DiskHigh: 90, DiskCritical: 95,
	})
	var paths []string
	for i := range images {
		var digests []string
		for l := range layers {
			content := bytes.Repeat(fmt.Appendf(nil, "image %d layer %d ", i, l), 400)
			if status, answer := n.putBlob("many/small", content); status != http.StatusCreated {
				t.Fatalf("push blob: status %d: %s", status, answer)
			}
			digests = append(digests, digestOf(content))
		}
		image := imageOf(digests)
		n.want(http.StatusCreated, http.MethodPut, fmt.Sprintf("/v2/many/small/manifests/t%d", i), manifestType, image)
		paths = append(paths, "/v2/many/small/manifests/"+digestOf(image))
	}
	fillDisk(t, filepath.Join(filepath.Dir(data), "hog"))
	eventually(t, "the reserve is given up", func() bool { return strings.Contains(n.status(), `"reserveBytes":0`) })
	occupy(t, filepath.Join(filepath.Dir(data), "more"), freeBytes(t, data)-4*mib)
	before := freeBytes(t, data)
	for _, path := range paths {
		n.want(http.StatusAccepted, http.MethodDelete, path, "", nil)
	}
	eventually(t, "the collection freed every blob", func() bool {
		n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/collect", "application/json", []byte("{}"))
		return strings.Contains(n.status(), `"Blobs":0`)
	})
	if now := freeBytes(t, data); now < before+images*layers*4096 {
		t.Errorf("%d bytes free before, %d after", before, now)
	}
	n.stop()
	checkClean(t, data)
}

func TestProbesOnAFullDisk(t *testing.T) {
	t.Parallel()
	data := smallDisk(t, "64m")
	n := startWithMetrics(t, appliance.Config{
		Data: data, LogSegmentBytes: mib, DiskSoft: 80, DiskHigh: 90, DiskCritical: 95,
	})
	n.probe(200, "/readyz/writes", "ok")
	fillDisk(t, filepath.Join(filepath.Dir(data), "hog"))
	eventually(t, "the disk counts as critical", func() bool {
		return n.metric("skerry_blobstore_pressure", "state", "critical") == 1
	})
	eventually(t, "writes are not ready", func() bool {
		got, _ := n.do(http.MethodGet, "/readyz/writes", "", nil)
		return got == http.StatusServiceUnavailable
	})
	n.probe(503, "/readyz/writes", "[-]disk failed: ", "[+]metadata ok\n")
	n.probe(200, "/readyz", "ok")
	n.probe(200, "/livez", "ok")
	n.wantReady(1, 0)
	if err := os.Remove(filepath.Join(filepath.Dir(data), "hog")); err != nil {
		t.Fatal(err)
	}
	eventually(t, "writes are ready again", func() bool {
		got, _ := n.do(http.MethodGet, "/readyz/writes", "", nil)
		return got == http.StatusOK
	})
}

// A full disk is a trouble that tells itself: the supervisor must not take it
// for a hang and kill what still serves reads.
func TestAFullDiskIsNoHang(t *testing.T) {
	t.Parallel()
	data := smallDisk(t, "64m")
	n := start(t, appliance.Config{Data: data, LogSegmentBytes: mib, DiskSoft: 80, DiskHigh: 90, DiskCritical: 95})
	n.push("full/app", "1", []byte("x"))
	fillDisk(t, filepath.Join(filepath.Dir(data), "hog"))
	eventually(t, "the disk counts as critical", func() bool { return n.a.State().Pressure == "critical" })
	for i := range 300 { // until the log itself has no room
		n.do(http.MethodPut, heapTag(i), manifestType, manifestOf([]byte("x")))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if err := n.a.Alive(ctx); err != nil {
		t.Errorf("alive: %v", err)
	}
	if s := n.a.State(); s.Reads != nil || s.Writes == nil || s.Pressure != "critical" {
		t.Errorf("state %+v, want reads, no writes, and critical pressure", s)
	}
}

func TestAFullDiskIsCollectedOutsideOfTheWindow(t *testing.T) {
	t.Parallel()
	data := smallDisk(t, "64m")
	n := start(t, appliance.Config{
		Data: data, LogSegmentBytes: mib, DiskSoft: 80, DiskHigh: 90, DiskCritical: 95,
		Grace: time.Millisecond, CollectEvery: 10 * time.Millisecond, MaintenanceWindows: closedWindow(),
	})
	if status, answer := n.putBlob("a/b", []byte("junk")); status != http.StatusCreated {
		t.Fatalf("push: %d %s", status, answer)
	}
	collected := func() bool { s, err := n.a.Parts().Meta.Stats(); return err == nil && s.Blobs == 0 }
	during(t, "garbage was collected outside of the window", collected)
	fillDisk(t, filepath.Join(filepath.Dir(data), "hog"))
	eventually(t, "the garbage is collected", collected)
}

func heapTag(i int) string { return fmt.Sprintf("/v2/full/heap/manifests/t%d", i) }

// occupy makes a file that takes so many bytes of the disk, without writing them.
func occupy(t *testing.T, path string, size int64) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := syscall.Fallocate(int(f.Fd()), 0, 0, size); err != nil {
		t.Fatal(err)
	}
}

// imageOf is a manifest with so many layers.
func imageOf(layers []string) []byte {
	var list []string
	for _, d := range layers {
		list = append(list, fmt.Sprintf(`{"mediaType":"application/octet-stream","digest":%q,"size":1}`, d))
	}
	return fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"config":%s,"layers":[%s]}`,
		manifestType, list[0], strings.Join(list[1:], ","))
}

// freeBytes is what the disk of a directory has left.
func freeBytes(t *testing.T, dir string) int64 {
	t.Helper()
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		t.Fatal(err)
	}
	return int64(st.Bavail) * st.Frsize
}
