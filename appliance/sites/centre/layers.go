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

// omittableLayers has the large layers that the sites of a disk need. The value is true if each of these sites has the
// layer already.
type omittableLayers map[digest.Digest]bool

// add adds a site that has the images in had, and must get those in needed.
func (l omittableLayers) add(
	ctx context.Context, db *meta.DB, platforms []string, needed []sites.Image, had sites.Stock,
) {
	of := func(i sites.Image) []digest.Digest { return largeLayers(ctx, db, platforms, i) }
	layers := sites.Common(sites.Stock{needed}, of)
	if len(layers) == 0 {
		return
	}
	there := sites.Common(had, of)
	for d := range layers {
		others, known := l[d]
		l[d] = there[d] && (others || !known)
	}
}

// sorted returns the layers that the disk may leave out.
func (l omittableLayers) sorted() (all []digest.Digest) {
	for d, spare := range l {
		if spare {
			all = append(all, d)
		}
	}
	slices.Sort(all)
	return all
}

// largeLayers returns the large layers that a site has if it has the image. It returns none if the image cannot be
// read, so a disk carries them. It skips foreign layers, because a load cannot tell that one was left out. It
// also skips the variants that the platforms do not name, because a site is ready without them.
func largeLayers(ctx context.Context, db *meta.DB, platforms []string, i sites.Image) (layers []digest.Digest) {
	i.Attached = &api.Attachments{Manifests: i.Attachments()} // without a list, a site has checked only the extras
	g, _ := i.WalkNamed(ctx, graph.Stored{DB: db, Repo: i.Repository}, platforms)
	for _, n := range g.Nodes {
		for _, b := range n.Blobs {
			if b.Size >= spareFrom && !slices.Contains(i.Without, n.Digest) {
				layers = append(layers, b.Digest)
			}
		}
	}
	return layers
}
