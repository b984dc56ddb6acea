package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/remote/source"
	"skerry.dev/skerry/appliance/trust"
)

// notationType is the artifact type of the signatures of the Notary Project.
const notationType = "application/vnd.cncf.notary.signature"

// reportGaps adds the gaps of the image to its findings. A source that has failed is named once. That is only a warning
// unless the image is new and has no signature, because a mirror that stays dead must not fail every run.
func (i *imageTransfer) reportGaps() {
	var failed error
	for _, gap := range i.graph.Gaps {
		if gap.Digest == "" && errors.Is(gap.Err, remote.ErrUnsure) {
			failed = gap.Err
		} else {
			i.found.addGap(gap.Describe(i.name), gap.Err)
		}
	}
	if failed == nil {
		return
	}

	remedy := "repeat the import when that source works"
	if i.scheduled {
		remedy = "the next runs ask that source again"
	}
	i.found.unsure = fmt.Errorf("signatures of %s may be missing: %w; %s; remove a retired mirror from its set",
		i.name, failed, remedy)

	if i.isNew && !i.scheduled && !slices.ContainsFunc(i.graph.Nodes, isSignature) {
		i.found.addGap(i.found.unsure.Error(), failed)
	} else {
		i.found.notes = append(i.found.notes, i.found.unsure.Error())
	}
}

func isSignature(n graph.Node) bool {
	m := manifest.Stored(n.Payload)
	switch {
	case !n.Attached, trust.Attests(m.Annotations):
		return false
	case slices.Contains(n.Tags, trust.Tag(n.Parent)), trust.Beside(m.ArtifactType), m.ArtifactType == notationType:
		return true
	}
	return slices.ContainsFunc(n.Blobs, func(b ocispec.Descriptor) bool {
		return trust.Signs(b.MediaType) || b.MediaType == notationType
	})
}

// isHere reports whether the image has its tag here, or all its blobs. Its manifest alone may be from a failed run.
func (i *imageTransfer) isHere(ctx context.Context) bool {
	if i.tagPointsTo(i.as, i.root) {
		return true
	}

	options := graph.Options{Platform: source.Platforms(i.platforms), NoAttachments: true}
	g, err := graph.Walk(ctx, graph.Stored{DB: i.Meta.DB, Repo: i.repo}, i.root, options)
	if err != nil {
		return false
	}
	for _, n := range g.Nodes {
		for _, b := range n.Blobs {
			if stored, err := i.Meta.Blob(i.repo, b.Digest); err != nil || stored.Remote {
				return false
			}
		}
	}
	return len(g.Gaps) == 0
}
