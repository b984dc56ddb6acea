package sitestest

import (
	"bytes"
	"io"
	"net/http"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
)

// Load loads an image with the real loader. made is the time of a bundle, or zero for an archive of another tool.
func (r *Registry) Load(repo meta.RepoName, i ocitest.Image, tag meta.Tag, made time.Time) error {
	from := &archive{repo: bundle.Repository{Name: string(repo)}, made: made, files: map[digest.Digest][]byte{}}
	for _, entry := range i.Entries {
		from.add(entry)
	}
	from.add(i, string(tag))
	to := bundle.Target{HTTP: &http.Client{Transport: v2Handler{r}}, Base: "http://registry.test"}
	_, err := bundle.Loader{To: to}.Load(r.w.T.Context(), from)
	return err
}

// An archive is a [bundle.Source] in memory.
type archive struct {
	repo  bundle.Repository
	made  time.Time
	blobs []bundle.Blob
	files map[digest.Digest][]byte
}

func (a *archive) add(i ocitest.Image, tags ...string) {
	m := bundle.Manifest{Digest: i.Digest, MediaType: i.MediaType, Tags: tags, Child: len(tags) == 0}
	a.repo.Manifests = append(a.repo.Manifests, m)
	a.files[i.Digest] = i.Payload
	for _, b := range i.Blobs {
		if a.files[b.Digest] == nil {
			a.files[b.Digest] = b.Content
			a.blobs = append(a.blobs, bundle.Blob{Digest: b.Digest, Size: b.Size})
		}
	}
}

// Repositories implements [bundle.Source].
func (a *archive) Repositories() []bundle.Repository { return []bundle.Repository{a.repo} }

// Document implements [bundle.Source].
func (a *archive) Document(d digest.Digest) ([]byte, error) { return a.files[d], nil }

// Made implements [bundle.Source].
func (a *archive) Made() time.Time { return a.made }

// Blobs implements [bundle.Source].
func (a *archive) Blobs() []bundle.Blob { return a.blobs }

// Open implements [bundle.Source].
func (a *archive) Open(b bundle.Blob) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(a.files[b.Digest])), nil
}

// Streams implements [bundle.Source].
func (*archive) Streams() int { return 1 }

// Close implements [bundle.Source].
func (*archive) Close() error { return nil }
