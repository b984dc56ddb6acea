package centre

import (
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// imageStats has the numbers of an image in a revision. It does not decide what travels. Its way of counting, depth
// first, must not change, because the numbers are part of the digests of stored revisions.
type imageStats struct {
	db   *meta.DB
	repo meta.RepoName
	seen map[digest.Digest]bool // manifests and blobs

	absent    []digest.Digest  // the manifests that are not here
	size      int64            // of the blobs of the other manifests, in bytes
	platforms map[string]int64 // the part of size that belongs to the entries of an index, by platform
	lacksBlob bool
}

// measure sets the sizes and the absent manifests of an image, and reports whether sites can fetch it.
func measure(db *meta.DB, i *sites.Image) (usable bool, err error) {
	s := imageStats{db: db, repo: i.Repository, seen: map[digest.Digest]bool{}}
	for _, d := range append([]digest.Digest{i.Digest}, i.Extras...) {
		if err := s.manifest(ocispec.Descriptor{Digest: d}, true); err != nil {
			return false, err
		}
	}
	i.Size = s.size
	i.Platforms = s.platforms
	i.Without = s.absent
	return !s.lacksBlob && (len(s.absent) == 0 || len(s.platforms) > 0), nil
}

func (s *imageStats) manifest(of ocispec.Descriptor, top bool) error {
	if s.seen[of.Digest] {
		return nil
	}
	stored, err := s.db.Manifest(s.repo, of.Digest)
	if meta.Absent(err) && !top && !manifest.IsManifest(of.MediaType) { // an index may list blobs
		if _, err := s.db.Blob(s.repo, of.Digest); !meta.Absent(err) {
			return s.blob(of.Digest)
		}
	}
	s.seen[of.Digest] = true
	if meta.Absent(err) {
		s.absent = append(s.absent, of.Digest)
		return nil
	}
	if err != nil {
		return err
	}
	m := manifest.Stored(stored.Payload)
	for _, d := range m.References().Blobs {
		if err := s.blob(d); err != nil {
			return err
		}
	}
	return s.entries(m.Manifests)
}

func (s *imageStats) entries(all []ocispec.Descriptor) error {
	for _, entry := range all {
		size, absent := s.size, len(s.absent)
		if err := s.manifest(entry, false); err != nil {
			return err
		}
		if len(s.absent) > absent {
			continue
		}
		name := "unknown/unknown"
		if p := entry.Platform; p != nil {
			name = remote.Platform{OS: p.OS, Architecture: p.Architecture, Variant: p.Variant}.String()
		}
		if s.platforms == nil {
			s.platforms = map[string]int64{}
		}
		s.platforms[name] += s.size - size
	}
	return nil
}

func (s *imageStats) blob(d digest.Digest) error {
	if s.seen[d] {
		return nil
	}
	s.seen[d] = true
	b, err := s.db.Blob(s.repo, d)
	if err != nil && !meta.Absent(err) {
		return err
	}
	s.size += b.Size
	if err != nil || b.Remote {
		s.lacksBlob = true
	}
	return nil
}
