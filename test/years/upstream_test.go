//go:build years

package years_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

const (
	mirroredRepo = "up.test/mirrored"
	cachedRepo   = "up.test/cached"
)

// An upstream is a vendor's registry that keeps all releases. All its repositories have the same content.
type upstream struct {
	w *world

	mu      sync.Mutex
	content map[string][]byte // by tag or digest
	tags    []string
	fetched map[string]bool
}

// addUpstream lets a node cache an upstream, and mirror its newest release.
func (n *node) addUpstream() *upstream {
	u := &upstream{w: n.w, content: map[string][]byte{"v2": []byte("{}")}, fetched: map[string]bool{}}
	u.publish(version(0), smallLayer)
	server := httptest.NewServer(u)
	n.w.t.Cleanup(server.Close)
	n.run("upstream create up.test --plain-http --registry", server.Listener.Addr().String())
	n.run("patch upstream up.test -p", `spec: {mirror: [{repository: mirrored, tags: ["1.*"], newest: 1, every: 15m}]}`)
	return u
}

func version(day int) string { return fmt.Sprintf("1.%d.0", day) }

// publish gives a tag a new image.
func (u *upstream) publish(tag string, size int) ocitest.Image {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.content[tag] == nil {
		u.tags = append(u.tags, tag)
	}
	image := newImage(size)
	for d, content := range image.Contents() {
		u.content[d.String()] = content
	}
	u.content[tag] = image.Payload
	list, err := json.Marshal(map[string][]string{"tags": u.tags})
	must(u.w.t, err)
	u.content["list"] = list
	return image
}

func (u *upstream) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	kind, name := path.Base(path.Dir(r.URL.Path)), path.Base(r.URL.Path)
	u.mu.Lock()
	content := u.content[name]
	u.fetched[name] = u.fetched[name] || r.Method == http.MethodGet
	u.mu.Unlock()
	if content == nil || kind == "referrers" {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if kind == "manifests" {
		w.Header().Set("Content-Type", manifestType)
		w.Header().Set("Docker-Content-Digest", digest.FromBytes(content).String())
	}
	w.Header().Set("Content-Length", fmt.Sprint(len(content)))
	_, _ = w.Write(content) // the node may have lost its power
}

// checkMirrored fails unless the image was downloaded. It must be called before a client pulls the image.
func (u *upstream) checkMirrored(image ocitest.Image) {
	u.w.t.Helper()
	u.w.check("mirror", func() error {
		u.mu.Lock()
		fetched := u.fetched[image.Blobs[1].Digest.String()]
		u.mu.Unlock()
		if !fetched {
			u.w.advance(10 * time.Second) // so the tries span the next poll, in case the last one began too early
			return errors.New("the newest release was not downloaded")
		}
		return nil
	})
}
