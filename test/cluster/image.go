//go:build cluster

package cluster

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// An image is a pushed manifest with its blobs.
type image struct {
	digest   digest.Digest
	manifest []byte
	blobs    map[digest.Digest][]byte
}

// layerSize is large enough that a layer needs more than one read.
const layerSize = 200 << 10

// push pushes a new image of random bytes.
func (n *node) push(repo, tag string) *image {
	n.net.t.Helper()
	img, err := n.tryPush(repo, tag)
	if err != nil {
		n.net.t.Fatalf("push to %s: %v", n.name, err)
	}
	return img
}

func (n *node) tryPush(repo, tag string) (*image, error) {
	layer := make([]byte, layerSize)
	_, _ = rand.Read(layer) // never fails
	built := ocitest.NewImage(fmt.Sprintf("%x", layer[:8]), layer)
	for _, r := range built.Requests(repo, tag) {
		status, _, body, err := n.try(r.Method, r.Path, http.Header{"Content-Type": {r.ContentType}}, r.Body)
		if err != nil || status != http.StatusCreated {
			return nil, fmt.Errorf("%s %s: %d %s: %w", r.Method, r.Path, status, body, err)
		}
	}
	blobs := built.Contents()
	delete(blobs, built.Digest)
	return &image{manifest: built.Payload, digest: built.Digest, blobs: blobs}, nil
}

// try sends one request as the cluster's account.
func (n *node) try(method, path string, head http.Header, body []byte) (int, http.Header, []byte, error) {
	return n.TryDo(method, path, head, bytes.NewReader(body))
}

// wantPull pulls an image and compares every byte.
func (n *node) wantPull(repo, tag string, img *image) {
	n.net.t.Helper()
	status, _, got := n.Do(http.MethodGet, "/v2/"+repo+"/manifests/"+tag, nil, nil)
	if status != http.StatusOK || !bytes.Equal(got, img.manifest) {
		n.net.t.Errorf("%s: manifest %s: %d %s, want %s", n.name, tag, status, got, img.digest)
	}
	for d, want := range img.blobs {
		status, _, got := n.Do(http.MethodGet, "/v2/"+repo+"/blobs/"+d.String(), nil, nil)
		if status != http.StatusOK || !bytes.Equal(got, want) {
			n.net.t.Errorf("%s: blob %s of %s: %d, %d bytes of %d", n.name, d, tag, status, len(got), len(want))
		}
	}
}
