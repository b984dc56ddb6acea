package sitestest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

const (
	// User is the actor of all changes that no rollout makes.
	User = "user"
	// Plenty is the free space of a new registry, in bytes.
	Plenty = 1 << 30
)

// A Registry has real metadata, and its blobs in memory.
type Registry struct {
	Meta *meta.Store // a restore replaces it

	w    *World
	log  *log
	stop func()

	mu    sync.Mutex // guards the rest
	blobs map[digest.Digest][]byte
	free  int64
}

func newRegistry(w *World) *Registry {
	r := &Registry{w: w, free: Plenty, stop: func() {}}
	r.open(Backup{})
	w.T.Cleanup(r.close)
	return r
}

// SetFree sets the free space in bytes.
func (r *Registry) SetFree(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.free = bytes
}

func (r *Registry) file(d digest.Digest) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.blobs[d]
}

// An openedFile is a blob in memory.
type openedFile struct {
	io.ReadSeeker
	io.Closer
}

func (r *Registry) openFile(_ context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
	content := r.file(d)
	if content == nil {
		return nil, blobstore.ErrNotFound
	}
	return openedFile{bytes.NewReader(content), io.NopCloser(nil)}, nil
}

// HasConfig reports whether a repository stores the manifest and the configuration of an image.
func (r *Registry) HasConfig(repo meta.RepoName, i ocitest.Image) bool {
	if _, _, err := r.Meta.StatManifest(repo, i.Digest); err != nil {
		return false
	}
	_, err := r.blob(repo, i.Blobs[0].Digest)
	return err == nil
}

func (r *Registry) writeFile(d digest.Digest, content []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	need := int64(len(content) - len(r.blobs[d]))
	if need > r.free {
		return meta.ErrFull
	}
	r.free -= need
	r.blobs[d] = content
	return nil
}

// Lose removes the file of a blob. The metadata keeps its links, as it does after a scrub has found corruption.
func (r *Registry) Lose(d digest.Digest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.free += int64(len(r.blobs[d]))
	delete(r.blobs, d)
}

// blob returns a blob that the repository can serve without another registry.
func (r *Registry) blob(repo meta.RepoName, d digest.Digest) ([]byte, error) {
	b, err := r.Meta.Blob(repo, d)
	if err != nil {
		return nil, err
	}
	content := r.file(d)
	if b.Remote || content == nil {
		return nil, fmt.Errorf("blob %s: %w", d, meta.ErrNotFound)
	}
	return content, nil
}

func (r *Registry) putBlob(ctx context.Context, repo meta.RepoName, content []byte) error {
	d := digest.FromBytes(content)
	if _, err := r.blob(repo, d); err == nil {
		return nil
	}
	if err := r.writeFile(d, content); err != nil {
		return err
	}
	return r.Meta.LinkBlob(ctx, repo, d, int64(len(content)), User)
}

func (r *Registry) putManifest(
	ctx context.Context, repo meta.RepoName, payload []byte, tags []meta.Tag, actor string,
) error {
	m := manifest.Stored(payload).References()
	return r.Meta.PutManifest(ctx, meta.PutManifest{
		Repo: repo, Digest: digest.FromBytes(payload), MediaType: m.MediaType, Payload: payload, Tags: tags, Actor: actor,
		Blobs: m.Blobs, Manifests: m.Manifests, Subject: m.Subject, ArtifactType: m.ArtifactType,
	})
}

// Push pushes an image as [User].
func (r *Registry) Push(repo meta.RepoName, i ocitest.Image, tags ...meta.Tag) error {
	for _, entry := range i.Entries {
		if err := r.Push(repo, entry); err != nil {
			return err
		}
	}
	for _, b := range i.Blobs {
		if err := r.putBlob(r.w.T.Context(), repo, b.Content); err != nil {
			return err
		}
	}
	return r.putManifest(r.w.T.Context(), repo, i.Payload, tags, User)
}

// Pull reads and hashes all that a client needs for these platforms. No platforms mean all. It shares no code with the
// survey of a site, and contacts no other registry.
func (r *Registry) Pull(repo meta.RepoName, d digest.Digest, platforms ...string) error {
	stored, err := r.Meta.Manifest(repo, d)
	if err != nil {
		return err
	}
	var m struct {
		Config            *ocispec.Descriptor
		Layers, Manifests []ocispec.Descriptor
	}
	if digest.FromBytes(stored.Payload) != d || json.Unmarshal(stored.Payload, &m) != nil {
		return fmt.Errorf("manifest %s is corrupt", d)
	}
	for _, entry := range m.Manifests {
		if len(platforms) > 0 && !slices.Contains(platforms, entry.Platform.OS+"/"+entry.Platform.Architecture) {
			continue
		}
		if err := r.Pull(repo, entry.Digest); err != nil {
			return err
		}
	}
	if m.Config != nil {
		m.Layers = append(m.Layers, *m.Config)
	}
	for _, l := range m.Layers {
		if content, err := r.blob(repo, l.Digest); err != nil || digest.FromBytes(content) != l.Digest {
			return fmt.Errorf("blob %s is missing or corrupt", l.Digest)
		}
	}
	return nil
}

// Collect collects garbage, and removes its files.
func (r *Registry) Collect(ctx context.Context, c meta.Collect) error {
	if _, err := r.Meta.Collect(ctx, c); err != nil {
		return err
	}
	return r.sweep()
}

// sweep removes the files of collected and evicted blobs.
func (r *Registry) sweep() error {
	for d := range r.Backup().blobs {
		copies, err := r.Meta.Copies(d)
		if err != nil {
			return err
		}
		if len(copies) == 0 || len(copies[0].Holders) == 0 {
			r.Lose(d)
		}
	}
	return nil
}
