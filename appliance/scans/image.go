package scans

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// An image is a manifest in a repository. Repositories share no results, because they can have different layers of one
// manifest (I7).
type image struct {
	repo   meta.RepoName
	digest digest.Digest
}

func (i image) key() results.Key {
	var buffer [256]byte
	sum := sha256.Sum256(append(append(append(buffer[:0], i.repo...), '@'), i.digest...))
	return results.Key(sum[:])
}

// An imageLayers is an image with the state of its layers.
type imageLayers struct {
	scan.Image
	unread  []meta.Blob     // the stored layers without an inventory
	claimed []digest.Digest // the absent layers that an upstream should have
	proofs  []string        // the files that must be created for its cached layers; see proofFile
	variant uint32          // changes with the set of absent layers; 0 if there are none
}

// proofFile returns an empty file that says that a cache has had the bytes of a layer. After an eviction, only this
// file tells the cache from one whose upstream claims the digest of a hidden layer.
func (s *store) proofFile(repo meta.RepoName, layer digest.Digest) string {
	return s.path(layersDir, fmt.Sprintf("%x.had", image{repo, layer}.key()))
}

func (s *store) inventory(layer digest.Digest) string {
	return scan.InventoryFile(s.path(layersDir), layer)
}

// imageLayersOf reads the manifest of a platform or of an artifact.
func (s *Service) imageLayersOf(i image) (c imageLayers, err error) {
	m, err := s.Meta.Manifest(i.repo, i.digest)
	if err != nil {
		return c, fmt.Errorf("read image %s: %w", i.digest, err)
	}
	c.Image = scan.ImageOf(i.digest, m.Payload)
	if !c.Applicable() {
		return c, nil
	}
	for at := range c.Layers {
		if err := s.locate(&c, i.repo, &c.Layers[at]); err != nil {
			return c, err
		}
	}
	return c, nil
}

// locate notes in c whether a layer is absent or unread.
func (s *Service) locate(c *imageLayers, repo meta.RepoName, l *scan.Layer) error {
	if l.Encrypted() {
		return nil
	}
	b, err := s.Meta.Blob(repo, l.Digest)
	if err != nil && !meta.Absent(err) {
		return fmt.Errorf("look up layer %s: %w", l.Digest, err)
	}
	stored := err == nil && !b.Remote
	read := exists(s.store.inventory(l.Digest))
	switch {
	case !stored && !read && exists(s.store.proofFile(repo, l.Digest)):
		l.Absent, l.Earlier = true, scan.EarlierInventory(s.store.path(layersDir), l.Digest)
		c.proofs = append(c.proofs, s.store.proofFile(repo, l.Digest))
	case !stored:
		l.Absent = !read || !exists(s.store.proofFile(repo, l.Digest))
	case !read:
		c.unread = append(c.unread, b)
		l.Absent = errors.Is(s.failures.last(task{layer: l.Digest}), blobstore.ErrNotFound)
	}
	if l.Absent && b.Remote {
		c.claimed = append(c.claimed, l.Digest)
	}
	if l.Absent {
		c.variant = crc32.Update(c.variant, crc32.IEEETable, []byte(l.Digest)) | 1
	} else if b.Fetched || !stored {
		c.proofs = append(c.proofs, s.store.proofFile(repo, l.Digest))
	}
	return nil
}

// createProofs creates the proofs of an image.
func (l imageLayers) createProofs() error {
	for _, file := range l.proofs {
		if exists(file) {
			continue
		}
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			return fmt.Errorf("note a cached layer: %w", err)
		}
	}
	return nil
}

func (s *Service) blob(d digest.Digest, size int64) scan.Blob {
	return scan.Blob{Digest: d, Size: size, Open: func(ctx context.Context) (io.ReadCloser, error) {
		return s.Open(ctx, d)
	}}
}
