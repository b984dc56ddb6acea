package centre

import (
	"context"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
)

const (
	// directoryBytesMin is the size from which a manifest of files is remembered.
	directoryBytesMin = 32 << 10
	directoriesMax    = 16_384
)

// fileSkippingSource is a [graph.Source] in which large manifests of files are empty. The centre looks for attachments
// after each change of the metadata. Files lead to none, and parsing a large directory takes a second.
type fileSkippingSource struct {
	graph.Stored
	known lru.Cache[digest.Digest, struct{}] // such manifests
}

// Manifest implements [graph.Source].
func (s fileSkippingSource) Manifest(
	ctx context.Context, d digest.Digest,
) (mediaType string, payload []byte, err error) {
	const empty = "{}"
	if _, known := s.known.Get(d); known {
		if m, _, err := s.DB.StatManifest(s.Repo, d); err == nil {
			return m.MediaType, []byte(empty), nil
		}
	}
	mediaType, payload, err = s.Stored.Manifest(ctx, d)
	if len(payload) >= directoryBytesMin && onlyFiles(manifest.Skim(payload)) {
		s.known.Add(d, struct{}{})
		payload = []byte(empty)
	}
	return mediaType, payload, err
}

// onlyFiles reports whether m has layers, and all of them are ordinary blobs with names.
func onlyFiles(m manifest.Skimmed) (is bool) {
	for _, raw := range m.Layers() {
		l, _ := raw.Decode()
		if fileset.RawName(raw) == "" || manifest.IsForeign(l.MediaType) || manifest.IsManifest(l.MediaType) {
			return false
		}
		is = true
	}
	return is && !m.IsIndex()
}
