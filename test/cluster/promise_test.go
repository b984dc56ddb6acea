//go:build cluster

package cluster

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/skerry"
)

// TestAPromiseThatIsForgottenHarmsNothing lets a node answer that it has a blob, so that the client skips the upload. A
// garbage collection on another node keeps such a blob, unless the first node has restarted and forgotten its answer.
// Then the manifest must be refused, and the client must upload the blob in its next attempt.
func TestAPromiseThatIsForgottenHarmsNothing(t *testing.T) {
	t.Parallel()
	l := newLocalCluster(t, 2, "--grace", "1s")
	first, told := l.nodes[0], l.nodes[1]
	do := func(n *skerry.Server, want int, method, path string, body []byte) string {
		t.Helper()
		head := http.Header{}
		if method == http.MethodPut {
			head.Set("Content-Type", ocispec.MediaTypeImageManifest)
		}
		status, _, answer := n.Do(method, path, head, bytes.NewReader(body))
		if status != want {
			t.Errorf("%s %s: %d %s, want %d", method, path, status, answer, want)
		}
		return string(answer)
	}
	for _, forgets := range []bool{false, true} {
		content := []byte(time.Now().String())
		d := digest.FromBytes(content)
		blob, upload := "/v2/team/app/blobs/"+d.String(), "/v2/team/app/blobs/uploads/?digest="+d.String()
		of := ocitest.NewBlob(ocispec.MediaTypeImageLayer, content)
		manifest := ocitest.New(of, of).Payload
		do(told, http.StatusCreated, http.MethodPost, upload, content)
		time.Sleep(1500 * time.Millisecond) //nolint:forbidigo // the grace of the push, by the clock of other processes
		do(told, http.StatusOK, http.MethodHead, blob, nil)
		if forgets {
			told.Kill()
			told.Restart()
		}
		command(t, first, "gc")
		if !forgets {
			do(told, http.StatusCreated, http.MethodPut, "/v2/team/app/manifests/v1", manifest)
			continue
		}
		answer := do(told, http.StatusNotFound, http.MethodPut, "/v2/team/app/manifests/v2", manifest)
		if !strings.Contains(answer, "MANIFEST_BLOB_UNKNOWN") || !strings.Contains(answer, d.String()) {
			t.Errorf("the client is not told which blob to push: %s", answer)
		}
		do(told, http.StatusNotFound, http.MethodGet, "/v2/team/app/manifests/v2", nil)
		do(told, http.StatusNotFound, http.MethodHead, blob, nil)
		do(told, http.StatusCreated, http.MethodPost, upload, content)
		do(told, http.StatusCreated, http.MethodPut, "/v2/team/app/manifests/v2", manifest)
	}
	for _, n := range l.nodes {
		command(t, n, "check")
	}
}
