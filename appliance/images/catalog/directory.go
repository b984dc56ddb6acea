package catalog

import (
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// skimShare is about how many times cheaper it is to skim a manifest than to parse it.
const skimShare = 8

// addDirectory adds a split directory to the empty tree o, as one artifact with the files of all parts. A part that
// is not read shows as a missing platform.
func (c *Catalog) addDirectory(o *manifestTree, repo meta.RepoName, index digest.Digest, parts fileset.Parts) error {
	config := ocispec.DescriptorEmptyJSON
	o.blobs[config.Digest] = config.Size
	whole := api.Platform{Digest: index, Layers: []api.Layer{}, Bytes: config.Size}
	var missing []api.Platform
	for _, part := range parts {
		m, err := c.Meta.Manifest(repo, part.Digest)
		if meta.Absent(err) || o.partsBytes*skimShare > fileset.ManifestBytesMax {
			missing = append(missing, api.Platform{Digest: part.Digest, Missing: true})
			continue
		}
		if err != nil {
			return err
		}
		o.partsBytes += len(m.Payload) / skimShare
		o.manifests = append(o.manifests, m.Digest)
		for _, raw := range manifest.Skim(m.Payload).Layers() {
			if l, valid := raw.Decode(); valid {
				o.blobs[l.Digest] = l.Size
				whole.Bytes += l.Size
				whole.Layers = append(whole.Layers,
					api.Layer{Digest: l.Digest, MediaType: l.MediaType, Bytes: l.Size, File: fileset.RawName(raw)})
			}
		}
	}
	o.platforms = append([]api.Platform{whole}, missing...)
	o.configs = make([]digest.Digest, len(o.platforms))
	return nil
}
