package node_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

func uploadFiles(t *testing.T, data string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(data, "storage", "uploads", "*"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// patch sends a part of an upload; size is -1 if the client does not know it. It returns the status of the answer.
func (n *node) patch(location string, body io.Reader, size int64) int {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodPatch, location, body)
	if err != nil {
		n.t.Fatal(err)
	}
	req.ContentLength = size
	req.SetBasicAuth("admin", n.password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }

func TestFreeingAtOnceKeepsRunningPushes(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	layer, other := []byte("a layer whose manifest is still to come"), []byte("deleted")
	n.push("a/b", "old", other)
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/a/b/manifests/"+digestOf(manifestOf(other)), "", nil)
	if r := n.collectNow(false); r.Manifests != 1 || r.Blobs != 1 || r.Pushing != nil {
		t.Errorf("a finished push counts as running: %+v", r)
	}
	if status, answer := n.putBlob("a/b", layer); status != http.StatusCreated {
		t.Fatalf("push: %d: %s", status, answer)
	}
	if r := n.collectNow(false); r.Blobs != 0 || len(r.Pushing) != 1 {
		t.Errorf("%+v", r)
	}
	n.want(http.StatusCreated, http.MethodPut, "/v2/a/b/manifests/new", manifestType, manifestOf(layer))
	n.want(http.StatusOK, http.MethodGet, blobPath("a/b", layer), "", nil)
	n.stop()
	checkClean(t, n.data)
}

// Bytes of a client that hung up in the middle of a layer are freed, and so are the layers that it had finished.
func TestFreeingAtOnceDropsWhatAClientLeft(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	if status, answer := n.putBlob("a/b", []byte("first layer")); status != http.StatusCreated {
		t.Fatalf("push: %d: %s", status, answer)
	}
	location := n.beginUpload("a/b")
	body, client := io.Pipe()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPatch, location, body)
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("admin", n.password)
	hungUp := make(chan struct{})
	go func() { // ends with the body
		defer close(hungUp)
		if resp, err := http.DefaultClient.Transport.RoundTrip(req); err == nil {
			_ = resp.Body.Close()
		}
	}()
	if _, err := client.Write(make([]byte, mib)); err != nil {
		t.Fatal(err)
	}
	_ = client.CloseWithError(io.ErrUnexpectedEOF)
	<-hungUp
	eventually(t, "the registry noticed", func() bool { return n.collectNow(true).UploadBytes > 0 })
	r := n.collectNow(false)
	if r.Uploads != 1 || r.UploadBytes == 0 || r.Blobs != 1 || r.Pushing != nil {
		t.Errorf("%+v", r)
	}
}

// beginUpload opens an upload and returns its URL.
func (n *node) beginUpload(repo string) string {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodPost, n.url+"/v2/"+repo+"/blobs/uploads/", nil)
	if err != nil {
		n.t.Fatal(err)
	}
	req.SetBasicAuth("admin", n.password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	_ = resp.Body.Close()
	return n.url + resp.Header.Get("Location")
}

// Each node frees its own copies, whichever node is asked.
func TestFreeingAtOnceReachesAllNodes(t *testing.T) {
	faketime.Parallel(t)
	dirs := make([]string, 3)
	nodes, client, password := startThree(t, func(node int, c *appliance.Config) { dirs[node] = c.Data })
	n := &node{t: t, url: "https://" + nodes[1].Addr().String(), password: password, over: client}
	content := layer(7, mib)
	d := n.putImage("a/b", "1", []byte("{}"), content)
	copies := func() (found int) {
		for _, dir := range dirs {
			if _, err := os.Stat(blobFile(dir, content)); err == nil {
				found++
			}
		}
		return found
	}
	if found := copies(); found < 2 {
		t.Fatalf("%d nodes have the layer", found)
	}
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/a/b/manifests/"+d.String(), "", nil)
	if r := n.collectNow(false); r.Manifests != 1 || r.Bytes < mib || r.Away != nil {
		t.Errorf("freed %+v", r)
	}
	eventually(t, "all copies are gone", func() bool { return copies() == 0 })
}
