package node_test

import (
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"sync"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

const manifestType = "application/vnd.oci.image.manifest.v1+json"

const largeBlobSize = 48 * mib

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

func imageOfBlob(content []byte) ocitest.Image {
	return ocitest.New(ocitest.NewBlob(ocispec.MediaTypeEmptyJSON, content))
}

// manifestOf returns the manifest that push sends.
func manifestOf(content []byte) []byte { return imageOfBlob(content).Payload }

// layeredImage returns an image of a configuration and one layer.
func layeredImage(config, layer []byte) ocitest.Image {
	return ocitest.New(ocitest.Config(config), ocitest.NewBlob(ocispec.MediaTypeImageLayer, layer))
}

// putBlob returns the status of a push of one blob.
func (n *node) putBlob(repo string, content []byte) (int, string) {
	n.t.Helper()
	path := "/v2/" + repo + "/blobs/uploads/?digest=" + digest.FromBytes(content).String()
	return n.do(http.MethodPost, path, "application/octet-stream", content)
}

// pushImage pushes an image with all its parts, as the administrator.
func (n *node) pushImage(repo, tag string, image ocitest.Image) ocitest.Image {
	n.t.Helper()
	return image.Push(n.t, ocitest.Registry{URL: n.url, Client: n.over, User: "admin", Password: n.password}, repo, tag)
}

// putManifest pushes a manifest or an index without its parts.
func (n *node) putManifest(repo, tag string, image ocitest.Image) ocitest.Image {
	n.t.Helper()
	n.want(http.StatusCreated, http.MethodPut, "/v2/"+repo+"/manifests/"+tag, image.MediaType, image.Payload)
	return image
}

// push pushes an image of one blob.
func (n *node) push(repo, tag string, content []byte) {
	n.t.Helper()
	n.pushImage(repo, tag, imageOfBlob(content))
}

// putImage pushes an image of a configuration and one layer.
func (n *node) putImage(repo, tag string, config, layer []byte) digest.Digest {
	n.t.Helper()
	return n.pushImage(repo, tag, layeredImage(config, layer)).Digest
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
