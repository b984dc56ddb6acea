package node_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

// spoil changes one bit of a blob on a disk.
func spoil(t *testing.T, data string, content []byte) {
	t.Helper()
	bad := bytes.Clone(content)
	bad[len(bad)/2] ^= 1
	if err := os.WriteFile(blobFile(data, content), bad, 0o600); err != nil {
		t.Fatal(err)
	}
}

// ranged asks for a part of a blob.
func (n *node) ranged(repo string, content []byte, from, to int) int {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url+blobPath(repo, content), nil)
	if err != nil {
		n.t.Fatal(err)
	}
	req.SetBasicAuth("admin", n.password)
	req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", from, to))
	resp, err := n.over.Do(req) // on one connection, a request begins after the last one is recorded
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		n.t.Fatal(err)
	}
	return resp.StatusCode
}

// Clients find wrong bytes and ask again. A node without another copy says so then, and a push heals it (I6).
func TestWrongBytesAreSentOnce(t *testing.T) {
	t.Parallel()
	content := layer(1, 1<<20)
	get := func(n *node) int {
		status, _ := n.do(http.MethodGet, blobPath("a/b", content), "", nil)
		return status
	}
	half := len(content) / 2
	for name, c := range map[string]struct {
		first, again func(*node) int
		want         int
	}{
		"whole": {get, get, http.StatusInternalServerError},
		"resumed": {get, func(n *node) int {
			return n.ranged("a/b", content, half, len(content)-1)
		}, http.StatusInternalServerError},
		"in pieces": {func(n *node) int {
			n.ranged("a/b", content, 0, half-1)
			return n.ranged("a/b", content, half, len(content)-1)
		}, get, http.StatusInternalServerError},
		"before a push": {get, func(n *node) int {
			status, _ := n.do(http.MethodHead, blobPath("a/b", content), "", nil)
			return status
		}, http.StatusNotFound},
	} {
		faketime.Run(t, name, func(t *testing.T) {
			n := start(t, appliance.Config{Data: t.TempDir()})
			n.push("a/b", "1", content)
			spoil(t, n.data, content)
			if status := c.first(n); status >= http.StatusBadRequest {
				t.Fatalf("first: %d", status) // if it ever is an error, all the better: change this test
			}
			if status := c.again(n); status != c.want {
				t.Errorf("again: %d, want %d", status, c.want)
			}
			_, answer := n.do(http.MethodGet, blobPath("a/b", content), "", nil)
			if !strings.Contains(answer, digestOf(content)) || !strings.Contains(answer, "push") {
				t.Errorf("it does not say what to push: %s", answer)
			}
			status := n.status()
			if !strings.Contains(status, digestOf(content)) || !strings.Contains(status, `"image":"a/b:1"`) {
				t.Errorf("status does not name the blob, or its image: %s", status)
			}
			n.push("a/b", "1", content)
			if got := n.want(http.StatusOK, http.MethodGet, blobPath("a/b", content), "", nil); got != string(content) {
				t.Error("a push does not heal it")
			}
		})
	}
}

// A client that got wrong bytes from one node gets the right ones there when it asks again, and the node has them.
func TestWrongBytesAreHealedFromAnotherNode(t *testing.T) {
	faketime.Parallel(t)
	dirs := make([]string, 3)
	nodes, client, password := startThree(t, func(i int, c *appliance.Config) { dirs[i] = c.Data })
	content := layer(2, 1<<20)
	all := make([]*node, len(nodes))
	for i, a := range nodes {
		all[i] = &node{t: t, a: a, url: "https://" + a.Addr().String(), password: password, over: client, data: dirs[i]}
	}
	all[0].push("a/b", "1", content)
	is := func(n *node) bool {
		got, err := os.ReadFile(blobFile(n.data, content))
		return err == nil && bytes.Equal(got, content)
	}
	eventually(t, "two nodes have it", func() bool { return is(all[0]) && (is(all[1]) || is(all[2])) })
	spoil(t, all[0].data, content)
	all[0].want(http.StatusOK, http.MethodGet, blobPath("a/b", content), "", nil)
	if got := all[0].want(http.StatusOK, http.MethodGet, blobPath("a/b", content), "", nil); got != string(content) {
		t.Error("wrong bytes again")
	}
	eventually(t, "it is healed", func() bool { return is(all[0]) })
	if err := os.Truncate(blobFile(all[0].data, content), 1<<19); err != nil {
		t.Fatal(err)
	}
	if got := all[0].want(http.StatusOK, http.MethodGet, blobPath("a/b", content), "", nil); got != string(content) {
		t.Error("a file that is too short is not seen at once")
	}
	eventually(t, "it is healed again", func() bool { return is(all[0]) })
}

// A file of another size is seen before anything is sent.
func TestAFileThatIsCutOffIsNotSent(t *testing.T) {
	faketime.Parallel(t)
	n, content := start(t, appliance.Config{Data: t.TempDir()}), layer(3, 1<<20)
	n.push("a/b", "1", content)
	if err := os.Truncate(blobFile(n.data, content), 1<<19); err != nil {
		t.Fatal(err)
	}
	n.want(http.StatusInternalServerError, http.MethodGet, blobPath("a/b", content), "", nil)
	if status := n.status(); !strings.Contains(status, digestOf(content)) {
		t.Errorf("status does not name the blob: %s", status)
	}
	n.want(http.StatusNotFound, http.MethodHead, blobPath("a/b", content), "", nil)
}
