package bundle_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A site is a registry over real stores, without a login.
type site struct {
	t      *testing.T
	host   string
	client *http.Client
	app    http.Handler
	meta   *meta.Store

	mu     sync.Mutex
	before func(http.ResponseWriter, *http.Request) bool // returns true if it has answered; may be nil
}

func newSite(t *testing.T) *site {
	t.Helper()
	return newSiteWith(t, nil)
}

func newSiteWith(t *testing.T, auth registry.Authorizer) *site {
	t.Helper()
	s := &site{t: t, client: http.DefaultClient, meta: metatest.Open(t)}
	blobs, err := blobstore.Open(blobstore.Config{
		Dir: t.TempDir(), Reserve: -1, Soft: 100, High: 100, Critical: 100,
	})
	s.must(err)
	t.Cleanup(func() { s.must(blobs.Close()) })
	app, err := registry.Handler(context.WithoutCancel(t.Context()), registry.Config{
		Meta: s.meta, Auth: auth, Blobs: blobs, Secret: "s",
	})
	s.must(err)
	s.app = app
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		before := s.before
		s.mu.Unlock()
		if before == nil || !before(w, r) {
			app.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	s.host = strings.TrimPrefix(server.URL, "http://")
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// answer makes f see each request before the registry does.
func (s *site) answer(f func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.before = f
}

func (s *site) target() bundle.Target {
	return bundle.Target{HTTP: s.client, Base: "http://" + s.host}
}

// creator returns a Creator for which the site is this registry.
func (s *site) creator() bundle.Creator {
	s.t.Helper()
	client, err := remote.New(remote.Config{
		Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) {
			return bundle.OrCached{RoundTripper: s}, nil
		},
	})
	s.must(err)
	return bundle.Creator{From: bundle.Registries{Client: client}}
}

// RoundTrip sends every request to the site, whatever its host.
func (s *site) RoundTrip(r *http.Request) (*http.Response, error) {
	to := r.Clone(r.Context())
	to.URL.Scheme, to.URL.Host, to.Host = "http", s.host, s.host
	answer, err := http.DefaultTransport.RoundTrip(to)
	if err == nil {
		answer.Request = r
	}
	return answer, err
}

// An image is a pushed manifest with its blobs.
type image struct {
	ocispec.Descriptor
	blobs []ocispec.Descriptor
}

// push creates an image with layers of these sizes, and pushes it under a tag, or by digest if tag is "". The same seed
// gives the same image.
func (s *site) push(repository, tag string, seed uint64, subject *ocispec.Descriptor, sizes ...int) image {
	s.t.Helper()
	var layers []ocitest.Blob
	var blobs []ocispec.Descriptor
	random := rand.NewChaCha8([32]byte{byte(seed)})
	layerType := ocispec.MediaTypeImageLayer
	if strings.HasPrefix(tag, "sha256-") { // an attachment has no filesystem
		layerType = "application/vnd.dsse.envelope.v1+json"
	}
	for _, size := range sizes {
		layer := make([]byte, size)
		_, _ = random.Read(layer) // never fails
		b := ocitest.NewBlob(layerType, layer)
		layers, blobs = append(layers, b), append(blobs, b.Descriptor)
	}
	config := ocitest.Config(fmt.Sprintf(`{"architecture":"amd64","os":"linux","author":"%d"}`, seed))
	built := ocitest.NewFrom(ocispec.Manifest{Subject: subject}, config, layers...)
	return image{s.put(repository, tag, built), append(blobs, config.Descriptor)}
}

// entry returns a pushed image as an entry of an index.
func (i image) entry() ocitest.Image { return ocitest.Image{Descriptor: i.Descriptor} }

// put pushes any image.
func (s *site) put(repository, tag string, i ocitest.Image) ocispec.Descriptor {
	s.t.Helper()
	return i.Push(s.t, ocitest.Registry{URL: "http://" + s.host, Client: s.client}, repository, tag).Descriptor
}

func (s *site) do(method, path, body string, want int) http.Header {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.host+path, strings.NewReader(body))
	s.must(err)
	answer, err := s.client.Do(r)
	s.must(err)
	defer answer.Body.Close()
	if answer.StatusCode != want {
		s.t.Fatalf("%s %s: %s, want %d", method, path, answer.Status, want)
	}
	return answer.Header
}

// holds fails the test unless a repository has the image under a tag, with all its blobs.
func (s *site) holds(repository, tag string, i image) {
	s.t.Helper()
	head := s.do(http.MethodHead, "/v2/"+repository+"/manifests/"+tag, "", http.StatusOK)
	if got := head.Get("Docker-Content-Digest"); got != i.Digest.String() {
		s.t.Errorf("%s:%s is %s, want %s", repository, tag, got, i.Digest)
	}
	for _, b := range i.blobs {
		s.do(http.MethodHead, "/v2/"+repository+"/blobs/"+b.Digest.String(), "", http.StatusOK)
	}
}
