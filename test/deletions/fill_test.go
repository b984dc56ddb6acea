//go:build older

package deletions_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/skerry"
)

// busyRepo gets so many builds that their deletion needs several commits.
const busyRepo = "team/busy"

func repositories() []string {
	return []string{busyRepo, "team/app", "team/web", "team/sub/tool", "prod/app", "other/app", "plain"}
}

// A pushed is a manifest or an index that a repository has got.
type pushed struct {
	repo string
	ocitest.Image
}

func (p pushed) name() string { return p.repo + "@" + p.Digest.String() }

// A content is a random registry. It remembers what was pushed, but not what was deleted.
type content struct {
	t      *testing.T
	rand   *rand.Rand
	server *skerry.Server // during the fill

	serial    int
	images    []pushed                 // without platforms and attachments
	manifests []pushed                 // all
	tags      []string                 // REPOSITORY:TAG
	sources   map[digest.Digest]string // a repository that has got the blob
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// fill returns the content of a new data directory. The first half has almost no grace period, so that a collection
// finds both expired and restorable images.
func fill(t *testing.T, r *rand.Rand, data string) *content {
	t.Helper()
	c := &content{t: t, rand: r, sources: map[digest.Digest]string{}}
	for _, grace := range []string{"1ms", "24h"} {
		c.server = start(t, *older, data, grace)
		for range 25 + r.IntN(25) {
			c.push(busyRepo, c.newName("pr-"), c.newImage())
		}
		for range 60 + r.IntN(60) {
			c.change()
		}
		c.server.Stop()
	}
	return c
}

func (c *content) change() {
	repo, earlier := pick(c.rand, repositories()...), pick(c.rand, c.images...)
	switch n := c.rand.IntN(100); {
	case n < 45:
		c.push(repo, c.newTag(), c.newImage())
	case n < 52:
		c.push(earlier.repo, c.newTag(), earlier.Image)
	case n < 60:
		c.push(repo, c.newTag(), earlier.Image)
	case n < 64: // an index that shares a platform with another image
		c.push(earlier.repo, c.newTag(), ocitest.Index(earlier.Platforms()[0], c.newManifest().On("s390x")))
	case n < 71:
		tag := pick(c.rand, "buildcache", c.newName("build-"), c.newName("pr-"))
		c.push(pick(c.rand, repo, busyRepo), tag, pick(c.rand, ocitest.BuildCaches(c.newName("cache "))...))
	case n < 88:
		c.attach(pushed{earlier.repo, pick(c.rand, earlier.Image, earlier.Platforms()[0])})
	case n < 90: // an abandoned push
		c.pushBlob(repo, c.newLayer())
	default:
		c.delete(earlier)
	}
}

func (c *content) newName(prefix string) string {
	c.serial++
	return fmt.Sprint(prefix, c.serial)
}

// newTag returns a new tag, a tag that moves, or "" for a push by digest.
func (c *content) newTag() string {
	return pick(c.rand, c.newName("build-"), c.newName("build-"), c.newName("pr-"), c.newName("v1.0."),
		c.newName("v2.1.")+"-rc", "latest", "latest", "nightly", "")
}

// newLayer returns a layer of a random size, so that wrong sums of bytes rarely agree.
func (c *content) newLayer() ocitest.Blob {
	return ocitest.Noise(c.newName("layer "), 20+c.rand.IntN(3000))
}

func (c *content) newManifest() ocitest.Image {
	var layers []ocitest.Blob
	for range c.rand.IntN(4) {
		shared := c.rand.IntN(1 + c.rand.IntN(80)) // a few are common, and many are rare
		layers = append(layers, ocitest.Noise(fmt.Sprint("shared ", shared), 100+37*shared))
	}
	layers = append(layers, c.newLayer())

	config := fmt.Sprintf(`{"architecture":"amd64","os":"linux","author":%q}`, c.newName("build "))
	return ocitest.New(ocitest.Config(config), layers...)
}

func (c *content) newImage() ocitest.Image {
	if c.rand.IntN(5) == 0 {
		return ocitest.Index(c.newManifest().On("amd64"), c.newManifest().On("arm64"))
	}
	return c.newManifest()
}

// attach pushes a signature or another referrer of subject.
func (c *content) attach(subject pushed) {
	name := c.newName("attachment ")
	switch c.rand.IntN(5) {
	case 0:
		signature, tag := subject.Signature(name)
		c.pushManifest(subject.repo, tag, signature)
	case 1: // cosign can keep signatures in another repository
		signature, tag := subject.Signature(name)
		c.pushManifest(pick(c.rand, repositories()...), tag, signature)
	case 2:
		c.pushManifest(subject.repo, "", subject.SignatureBundle(name))
	case 3:
		c.pushManifest(subject.repo, c.newTag(), subject.Referrer(name))
	default: // a signed attestation
		attestation := subject.Referrer(name)
		c.pushManifest(subject.repo, "", attestation)
		c.pushManifest(subject.repo, "", attestation.SignatureBundle(name))
	}
}

// delete deletes a tag or an image as a client does. It may be gone, or be the platform of an index.
func (c *content) delete(image pushed) {
	repo, reference := image.repo, image.Digest.String()
	if c.rand.IntN(2) == 0 {
		repo, reference, _ = strings.Cut(pick(c.rand, c.tags...), ":")
	}
	status, _, body := c.server.Do(http.MethodDelete, "/v2/"+repo+"/manifests/"+reference, nil, nil)
	if status >= http.StatusInternalServerError {
		c.t.Fatalf("delete %s of %s: %d %s", reference, repo, status, body)
	}
}

func (c *content) push(repo, tag string, image ocitest.Image) {
	c.pushManifest(repo, tag, image)
	c.images = append(c.images, pushed{repo, image})
}

func (c *content) pushManifest(repo, tag string, image ocitest.Image) {
	for _, entry := range image.Entries {
		c.pushManifest(repo, "", entry)
	}
	for _, blob := range image.Blobs {
		c.pushBlob(repo, blob)
	}

	reference := image.Digest.String()
	if tag != "" {
		reference = tag
		c.tags = append(c.tags, repo+":"+tag)
		<-time.After(time.Millisecond) // the order of two tags must not depend on the speed of the machine
	}
	c.create(http.MethodPut, "/v2/"+repo+"/manifests/"+reference, image.MediaType, image.Payload)
	c.manifests = append(c.manifests, pushed{repo, image})
}

// pushBlob uploads a blob, or mounts it from another repository.
func (c *content) pushBlob(repo string, blob ocitest.Blob) {
	query := "digest=" + blob.Digest.String()
	body := blob.Content
	if from := c.sources[blob.Digest]; from != "" && c.rand.IntN(2) == 0 {
		query, body = "mount="+blob.Digest.String()+"&from="+from, nil
	}
	c.create(http.MethodPost, "/v2/"+repo+"/blobs/uploads/?"+query, ocispec.MediaTypeImageLayer, body)
	c.sources[blob.Digest] = repo
}

func (c *content) create(method, path, contentType string, body []byte) {
	status, _, answer := c.server.Do(method, path, http.Header{"Content-Type": {contentType}}, bytes.NewReader(body))
	if status != http.StatusCreated {
		c.t.Fatalf("%s %s: %d %s", method, path, status, answer)
	}
}
