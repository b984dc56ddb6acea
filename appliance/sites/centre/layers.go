package centre

import (
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// spareFrom is the size in bytes from which a disk leaves out a layer that its sites have. A site that has lost such a
// layer must wait for another disk, and smaller layers are not worth that risk.
const spareFrom = 1 << 20

// spareLayers has the large layers that the sites of a disk need. The value is true if each of these sites has the
// layer already.
type spareLayers map[digest.Digest]bool

// add adds a site that has the images in had, and must get those in needed.
func (s spareLayers) add(db *meta.DB, platforms []string, needed, had []sites.Image) {
	layers := largeLayers(db, platforms, needed)
	if len(layers) == 0 {
		return
	}
	there := largeLayers(db, platforms, had)
	for d := range layers {
		others, known := s[d]
		s[d] = there[d] && (others || !known)
	}
}

// sorted returns the layers that the disk may leave out.
func (s spareLayers) sorted() (all []digest.Digest) {
	for d, spare := range s {
		if spare {
			all = append(all, d)
		}
	}
	slices.Sort(all)
	return all
}

// largeLayers returns the large layers of images and their extras. It skips the manifests that the centre has deleted.
func largeLayers(db *meta.DB, platforms []string, images []sites.Image) map[digest.Digest]bool {
	layers, seen := map[digest.Digest]bool{}, map[sites.Ref]bool{}
	for _, i := range images {
		for rest := append([]digest.Digest{i.Digest}, i.Extras...); len(rest) > 0; rest = rest[1:] {
			ref := sites.Ref{Repository: i.Repository, Digest: rest[0]}
			if seen[ref] || slices.Contains(i.Without, ref.Digest) {
				continue
			}
			seen[ref] = true
			m, err := db.Manifest(ref.Repository, ref.Digest)
			if err != nil {
				continue
			}
			for _, layer := range manifest.Stored(m.Payload).Layers {
				if layer.Size >= spareFrom {
					layers[layer.Digest] = true
				}
			}
			rest = append(rest, sites.Entries(m.Payload, platforms)...)
		}
	}
	return layers
}
