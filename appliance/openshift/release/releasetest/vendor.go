package releasetest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// A Vendor is a registry, an update service (/graph, /graph-data) and a store of signatures (/signatures) in one server
// with plain HTTP. A command needs --insecure with Host for it. Each channel has all published releases.
type Vendor struct {
	*httptest.Server
	Host string
	Key  *Key

	mu       sync.Mutex        // guards the fields below
	content  map[string][]byte // by path; manifests and blobs also by their digest or tag alone
	releases []Release
	before   func(http.ResponseWriter, *http.Request) bool
}

// StartVendor starts a Vendor without releases. It ends with the test, or with Close.
func StartVendor(t testing.TB) *Vendor {
	t.Helper()
	v := &Vendor{Key: NewKey(t), content: map[string][]byte{}}
	v.Server = httptest.NewServer(v)
	t.Cleanup(v.Close)
	v.Host = v.Listener.Addr().String()
	return v
}

// Publish makes a release and signs it. The release lies in the repository ocp-release of Host, by its digest and with
// a tag such as 4.20.3-x86_64, and its components lie in ocp-v4.0-art-dev.
func (v *Vendor) Publish(t testing.TB, s Spec) Release {
	t.Helper()
	s.Components = v.Host + "/ocp-v4.0-art-dev"
	s.Key = cmp.Or(s.Key, v.Key)
	r := New(t, s)
	for _, c := range r.Components {
		v.Add("", c)
	}
	v.Add(s.Version+"-"+strings.NewReplacer("amd64", "x86_64", "arm64", "aarch64").Replace(r.Spec.Architecture), r.Image)
	v.Set(SignaturePath(r.Digest, 1), v.Key.Sign(t, r.Digest))
	v.mu.Lock()
	defer v.mu.Unlock()
	v.releases = append(v.releases, r)
	v.content["/graph-data"] = GraphData(t, map[string][]string{"stable-4.20": v.versionsLocked("")}, nil)
	return r
}

// SignaturePath returns the path of the signature number n of a release. The first has the number 1.
func SignaturePath(d digest.Digest, n int) string {
	return fmt.Sprintf("/signatures/sha256=%s/signature-%d", d.Encoded(), n)
}

// Add serves an image in every repository, by its digest and by a tag, which may be "".
func (v *Vendor) Add(tag string, i Image) {
	v.Set(cmp.Or(tag, i.Digest.String()), i.Manifest)
	for _, b := range append([][]byte{i.Manifest}, i.Blobs...) {
		v.Set(digest.FromBytes(b).String(), b)
	}
}

// Set sets the answer for a path, a digest or a tag. For nil the answer is 404.
func (v *Vendor) Set(name string, content []byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.content[name] = content
}

// Before makes f see each request first. If f returns true, it has answered. f may be nil.
func (v *Vendor) Before(f func(http.ResponseWriter, *http.Request) bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.before = f
}

// ServeHTTP implements [http.Handler].
func (v *Vendor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Path
	if strings.Contains(name, "/manifests/") || strings.Contains(name, "/blobs/") {
		name = path.Base(name)
	}
	v.mu.Lock()
	before, content := v.before, v.content[name]
	if name == "/graph" && content == nil {
		content = v.graphLocked(r.URL.Query().Get("arch"))
	}
	v.mu.Unlock()
	switch {
	case before != nil && before(w, r), name == "/v2/":
	case content == nil:
		http.NotFound(w, r)
	default:
		if strings.Contains(r.URL.Path, "/manifests/") {
			w.Header().Set("Content-Type", ocispec.MediaTypeImageManifest)
			w.Header().Set("Docker-Content-Digest", digest.FromBytes(content).String())
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	}
}

// versionsLocked returns the published versions of an architecture, or of all architectures for "".
func (v *Vendor) versionsLocked(architecture string) (all []string) {
	for _, r := range v.releases {
		if cmp.Or(architecture, r.Spec.Architecture) == r.Spec.Architecture && !slices.Contains(all, r.Spec.Version) {
			all = append(all, r.Spec.Version)
		}
	}
	return all
}

func (v *Vendor) graphLocked(architecture string) []byte {
	versions := v.versionsLocked(architecture)
	nodes := []map[string]string{}
	edges := [][2]int{}
	for _, r := range v.releases {
		if r.Spec.Architecture != architecture {
			continue
		}
		for _, previous := range r.Spec.Previous {
			if from := slices.Index(versions, previous); from >= 0 {
				edges = append(edges, [2]int{from, len(nodes)})
			}
		}
		image := v.Host + "/ocp-release@" + r.Digest.String()
		nodes = append(nodes, map[string]string{"version": r.Spec.Version, "payload": image})
	}
	text, _ := json.Marshal(map[string]any{"nodes": nodes, "edges": edges}) // these types always encode
	return text
}

// A Target is a registry into which a test pushes.
type Target = ocitest.Registry

// Push copies an image into a repository, under a tag, or by its digest if tag is "".
func Push(t testing.TB, to Target, repository, tag string, i Image) {
	t.Helper()
	image := ocitest.Image{Descriptor: i.Descriptor, Payload: i.Manifest}
	for _, b := range i.Blobs {
		image.Blobs = append(image.Blobs, ocitest.NewBlob("", b))
	}
	image.Push(t, to, repository, tag)
}
