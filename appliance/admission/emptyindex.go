package admission

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// An index is accepted without its images, because scripts may send those later. But it takes no tag from an image that
// can be pulled (I20, ADR 263).

// ErrEmptyIndex means that a tag that can be pulled must not move to an index without any of its images.
var ErrEmptyIndex = errors.New("the repository has none of the images of this index")

// indexReadsMax limits the nested manifests that are read for one index. An index with more counts as not empty.
const indexReadsMax = 64

// CheckEmptyIndex returns [ErrEmptyIndex] if one of the tags of the repository to can be pulled, and payload is an
// index of which the repository from has no image. from differs from to if the images are copied with the index.
func (c *Checker) CheckEmptyIndex(from, to meta.RepoName, payload []byte, tags ...meta.Tag) error {
	if len(tags) == 0 || !c.IsEmptyIndex(from, payload) {
		return nil
	}

	for _, tag := range tags {
		m, err := c.db.TagManifest(to, tag)
		if meta.Absent(err) || tag.AttachedTo() != "" { // a list of referrers may become empty
			continue
		}
		if err != nil {
			return err
		}
		if !c.IsEmptyIndex(to, m.Payload) {
			return fmt.Errorf("the tag %s keeps its image, because %w", tag, ErrEmptyIndex)
		}
	}
	return nil
}

// IsEmptyIndex reports whether payload is an index of which repo neither has an image, nor knows where to fetch one.
// Attestations and empty indexes are no images.
func (c *Checker) IsEmptyIndex(repo meta.RepoName, payload []byte) bool {
	s := imageSearch{db: c.db, repo: repo}
	return !s.findsIn(payload)
}

// An imageSearch looks for any image below an index. An unreadable record counts as an image.
type imageSearch struct {
	db    *meta.DB
	repo  meta.RepoName
	reads int
}

func (s *imageSearch) findsIn(payload []byte) bool {
	if !bytes.Contains(payload, []byte(`"manifests"`)) { // saves parsing for most pushes
		return true
	}
	entries := manifest.Stored(payload).Manifests
	if entries == nil {
		return true
	}

	for _, e := range slices.DeleteFunc(entries, graph.IsAttestation) {
		isLayer := !manifest.IsManifest(e.MediaType) // of a build cache
		if isLayer || s.findsAt(e.Digest) {
			return true
		}
	}
	return false
}

func (s *imageSearch) findsAt(d digest.Digest) bool {
	m, err := s.db.Manifest(s.repo, d)
	if meta.Absent(err) {
		_, err = s.db.ChildOrigin(s.repo, d)
		return !meta.Absent(err)
	}

	s.reads++
	return err != nil || s.reads > indexReadsMax || s.findsIn(m.Payload)
}
