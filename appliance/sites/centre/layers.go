package centre

import (
	"context"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/graph"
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
func (s spareLayers) add(ctx context.Context, db *meta.DB, platforms []string, needed, had []sites.Image) {
	layers := largeLayers(ctx, db, platforms, needed)
	if len(layers) == 0 {
		return
	}
	there := largeLayers(ctx, db, platforms, had)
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

// largeLayers returns the large layers that a site has if it has the images. It skips the images that cannot be read,
// so a disk carries their layers. It also skips foreign layers, because a load cannot tell that one was left out.
func largeLayers(ctx context.Context, db *meta.DB, platforms []string, images []sites.Image) map[digest.Digest]bool {
	layers := map[digest.Digest]bool{}
	for _, i := range images {
		i.Attached = &api.Attachments{Manifests: i.Attachments()} // without a list, a site has checked only the extras
		g, _ := i.Walk(ctx, graph.Stored{DB: db, Repo: i.Repository}, platforms)
		for _, n := range g.Nodes {
			for _, b := range n.Blobs {
				if b.Size >= spareFrom && !slices.Contains(i.Without, n.Digest) {
					layers[b.Digest] = true
				}
			}
		}
	}
	return layers
}
