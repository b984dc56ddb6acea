package registry

import (
	"iter"
	"net/http"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// These limit the manifests whose files are remembered. The files take less memory than the manifest.
const contentsMax, contentsBytesMax = 1024, 32 << 20

// A content is what /files/ needs of one manifest. It is immutable.
type content struct {
	files fileset.Set
	parts []digest.Digest // of an index
	bytes int             // of the manifest
}

// contents remembers parsed manifests, because an installer asks for thousands of files of a manifest of megabytes. It
// is safe for concurrent use.
type contents struct {
	mu    sync.Mutex // guards known and bytes
	known lru.Cache[digest.Digest, *content]
	bytes int

	parsing sync.Mutex // held while a manifest is read and parsed, so that a rack that starts at once parses it once
}

func newContents() *contents {
	c := &contents{}
	c.known = lru.NewWithEvict(contentsMax, func(_ digest.Digest, old *content) { c.bytes -= old.bytes })
	return c
}

// of returns the content of a manifest. The caller must have checked that repo has the manifest.
func (c *contents) of(store *meta.Store, repo meta.RepoName, d digest.Digest) (*content, error) {
	if in, known := c.get(d); known {
		return in, nil
	}
	c.parsing.Lock()
	defer c.parsing.Unlock()
	if in, known := c.get(d); known {
		return in, nil
	}
	stored, err := store.Manifest(repo, d)
	if err != nil {
		return nil, err
	}
	m := manifest.Stored(stored.Payload)
	in := &content{bytes: len(stored.Payload)}
	in.files, _ = fileset.Of(m)
	for _, part := range m.Manifests[:min(len(m.Manifests), fileset.PartsMax)] {
		in.parts = append(in.parts, part.Digest)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.known.Add(d, in)
	for c.bytes += in.bytes; c.bytes > contentsBytesMax; {
		c.known.RemoveOldest()
	}
	return in, nil
}

func (c *contents) get(d digest.Digest) (*content, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known.Get(d)
}

// fileSets yields the files of manifest d, or those of each manifest below an index. It skips manifests that neither
// the repository nor its upstream has.
func (h *front) fileSets(
	w http.ResponseWriter, r *http.Request, repo meta.RepoName, d digest.Digest,
) iter.Seq2[fileset.Set, error] {
	return func(yield func(fileset.Set, error) bool) {
		queue := []digest.Digest{d}
		for i := 0; i < len(queue) && i <= fileset.PartsMax; i++ {
			t := target{kind: kindManifest, repo: repo, ref: queue[i].String(), digest: queue[i]}
			var err error
			if i > 0 {
				_, _, err = h.lookUp(w, r, t, true)
			}
			if err != nil && translate(t, err).status == http.StatusNotFound {
				continue
			}
			if err != nil {
				yield(nil, err)
				return
			}
			in, err := h.contents.of(h.meta, repo, t.digest)
			if err != nil {
				yield(nil, err)
				return
			}
			h.pulled(repo, t.digest)
			if !yield(in.files, nil) {
				return
			}
			queue = append(queue, in.parts...)
		}
	}
}
