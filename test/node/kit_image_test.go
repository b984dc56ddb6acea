package node_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

const manifestType = "application/vnd.oci.image.manifest.v1+json"

const large = 48 * mib

func digestOf(b []byte) string { return digest.FromBytes(b).String() }

func blobPath(repo string, content []byte) string {
	return "/v2/" + repo + "/blobs/" + digest.FromBytes(content).String()
}

// blobFile is where a blob rests.
func blobFile(data string, content []byte) string {
	enc := digest.FromBytes(content).Encoded()
	return filepath.Join(data, "storage", "blobs", "sha256", enc[:2], enc)
}

// layers has the smaller blobs that layer has made, because tests ask for them again and again.
var layers sync.Map

// layer is a blob of some size, different for each seed. The caller must not change it.
func layer(seed byte, size int) []byte {
	key := [2]int{int(seed), size}
	if b, ok := layers.Load(key); ok {
		return b.([]byte)
	}
	const block = 32 << 10
	random, b := rand.NewChaCha8([32]byte{seed}), make([]byte, size)
	for at := 0; at < size; at += block { // only the begin of each block is new
		_, _ = random.Read(b[at:min(at+1024, size)])
	}
	if size < 10*mib {
		layers.Store(key, b)
	}
	return b
}

func manifestOf(content []byte) []byte {
	return fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"config":{"mediaType":"application/vnd.oci.empty.v1+json",`+
		`"digest":%q,"size":%d},"layers":[]}`, manifestType, digest.FromBytes(content), len(content))
}

// layeredOf is a manifest of a configuration and one layer.
func layeredOf(config, layer []byte) []byte {
	return fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,`+
		`"config":{"mediaType":"application/vnd.oci.image.config.v1+json","digest":%q,"size":%d},`+
		`"layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar","digest":%q,"size":%d}]}`,
		manifestType, digest.FromBytes(config), len(config), digest.FromBytes(layer), len(layer))
}

// putBlob returns the status of a push of one blob.
func (n *node) putBlob(repo string, content []byte) (int, string) {
	n.t.Helper()
	path := "/v2/" + repo + "/blobs/uploads/?digest=" + digest.FromBytes(content).String()
	return n.do(http.MethodPost, path, "application/octet-stream", content)
}

// push pushes an image of one blob.
func (n *node) push(repo, tag string, content []byte) {
	n.t.Helper()
	if status, answer := n.putBlob(repo, content); status != http.StatusCreated {
		n.t.Fatalf("push blob: status %d: %s", status, answer)
	}
	n.want(http.StatusCreated, http.MethodPut, "/v2/"+repo+"/manifests/"+tag, manifestType, manifestOf(content))
}

// putImage pushes an image of a configuration and one layer.
func (n *node) putImage(repo, tag string, config, layer []byte) digest.Digest {
	n.t.Helper()
	for _, b := range [][]byte{config, layer} {
		if status, answer := n.putBlob(repo, b); status != http.StatusCreated {
			n.t.Fatalf("push blob: status %d: %s", status, answer)
		}
	}
	m := layeredOf(config, layer)
	n.want(http.StatusCreated, http.MethodPut, "/v2/"+repo+"/manifests/"+tag, manifestType, m)
	return digest.FromBytes(m)
}

func (n *node) pushMade(repo, tag string, i releasetest.Image) releasetest.Image {
	n.t.Helper()
	to := releasetest.Target{URL: n.url, Client: n.over, User: "admin", Password: n.password}
	releasetest.Push(n.t, to, repo, tag, i)
	return i
}

func (n *node) pull(content []byte) {
	n.t.Helper()
	if got := n.want(http.StatusOK, http.MethodGet, blobPath("team/app", content), "", nil); got != string(content) {
		n.t.Errorf("pulled %q", got)
	}
}
