package importer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/remote/source"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

// fetchParts stores an image with all its parts. It stores each manifest on arrival, so that an interrupted run need
// not request it again. Then come the blobs.
func (i *imageTransfer) fetchParts(ctx context.Context) error {
	i.fetched = make(chan struct{})
	defer i.fetches.end(fetchKey{i.repo, i.use}, i.fetched)
	if i.tagsFirst(i.as) && !i.tagPointsTo(i.as, i.root) {
		if err := remote.AwaitTurn(ctx); err != nil {
			return err
		}
		if err := i.setTag(ctx, i.as, graph.Node{Digest: i.root}); err != nil {
			return err
		}
	}
	if err := i.walk(ctx, i.storeArrival); err != nil {
		return err
	}
	if i.downloading != nil && !i.tagPointsTo(i.as, i.root) {
		if err := i.downloading(i.root); err != nil {
			return err
		}
	}
	return i.fetchBlobs(ctx)
}

// storeArrival stores a manifest of the walk. The images of a run arrive in the order of their tags, because that
// order decides between tags of the same millisecond.
func (i *imageTransfer) storeArrival(ctx context.Context, n graph.Node) error {
	return remote.InOrder(ctx, func() error {
		if n.Parent == "" {
			i.earlier = i.fetches.begin(fetchKey{i.repo, i.use}, i.fetched)
		}
		unlock, err := i.storing.Lock(ctx, manifestKey{i.repo, n.Digest}) // another image may have the same part
		if err != nil {
			return err
		}
		defer unlock()
		i.origin.arrived(n)
		if err := i.storeNode(ctx, i.as, n, i.origin.thorough); err != nil {
			return gapIfRejected(n, err)
		}
		i.arrived = append(i.arrived, n)
		return nil
	})
}

// tagParts sets the attachment tags of a fetched image, and then its own tag.
func (i *imageTransfer) tagParts(ctx context.Context) error {
	if err := i.restore(ctx, i.as, i.arrived); err != nil {
		return err
	}
	if err := i.admission.CheckEmptyIndex(i.repo, i.repo, i.arrived[0].Payload, i.as); err != nil {
		return err
	}
	if err := i.tagAttachments(ctx, &i.graph); err != nil {
		return err
	}
	if err := i.setTag(ctx, i.as, i.arrived[0]); err != nil {
		// Without a record, the pruner takes it for an import by digest.
		if errors.As(err, new(*admission.RejectedError)) || admission.LacksPlatform(err) {
			return cmp.Or(i.hold(ctx, i.as, i.root), err)
		}
		return err
	}
	if err := i.fetchBlobs(ctx); err != nil { // blobs may have been evicted while no tag protected them
		return err
	}
	i.origin.finished(i.graph)
	i.Cache.NoteAttachments(ctx, i.repo, i.graph)
	if i.pinned { // a tag beside the digest changes nothing
		return i.hold(ctx, "", i.root)
	}
	return i.hold(ctx, i.as, i.root)
}

// walk reads the graph of the image for the requested platforms. It fails if the origin has none of its images.
func (i *imageTransfer) walk(ctx context.Context, visit func(context.Context, graph.Node) error) error {
	i.origin = i.newOrigin()
	var s graph.Source = i.origin
	if i.narrow != nil {
		s = i.narrow(s)
	}
	checked := func(ctx context.Context, n graph.Node) error {
		if n.Parent == "" {
			if err := fileset.CheckTags(n.Digest, n.Payload, i.as); err != nil {
				return err
			}
		}
		return visit(ctx, n)
	}
	g, err := graph.Walk(ctx, s, i.root, graph.Options{
		Platform: source.Platforms(i.platforms), Reads: remote.RequestsMax, Visit: checked,
	})
	if err != nil {
		return err
	}
	for _, n := range slices.Concat(g.Nodes, g.Fallbacks) {
		i.attachmentTags = append(i.attachmentTags, n.Tags...)
	}
	i.graph = g
	return g.Hollow()
}

// tagsFirst reports whether the tag is set before the walk. A copy within this registry is one step, and an immutable
// tag must fail before anything is downloaded.
func (i *imageTransfer) tagsFirst(as meta.Tag) bool {
	if host, _, _ := strings.Cut(i.at.Name, "/"); i.byRollout == nil && i.Objects.Ours(host) {
		return true
	}
	return i.isImmutable(as)
}

// isImmutable reports whether a tag exists and must not move.
func (i *imageTransfer) isImmutable(as meta.Tag) bool {
	rules, _ := i.Meta.TagRules() // the last step checks them again
	return i.hasTag(as) && slices.ContainsFunc(rules, func(r meta.TagRule) bool { return r.Protects(i.repo, as) })
}

// restore stores the manifests again that were pruned during a long download, while no tag protected them.
func (i *imageTransfer) restore(ctx context.Context, as meta.Tag, nodes []graph.Node) error {
	for _, n := range nodes {
		_, _, err := i.Meta.StatManifest(i.repo, n.Digest)
		if meta.Absent(err) {
			err = i.storeNode(ctx, as, n, false)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// storeNode stores a manifest of the image that is to get the tag as. The image policy judges the root with that tag,
// even if the manifest is here already.
func (i *imageTransfer) storeNode(ctx context.Context, as meta.Tag, n graph.Node, thorough bool) error {
	switch {
	case n.Parent != "":
		return i.storePart(ctx, n, thorough)
	case i.tagPointsTo(as, n.Digest), i.awaitsPass(n.Digest):
		return i.amend(ctx, n, thorough)
	}
	return i.store(ctx, n, cache.ManifestImport{Later: as})
}

// storePart stores an entry or an attachment. An existing attachment tag moves only after the new blobs have arrived.
func (i *imageTransfer) storePart(ctx context.Context, n graph.Node, thorough bool) error {
	if _, _, err := i.Meta.StatManifest(i.repo, n.Digest); err == nil {
		return i.amend(ctx, n, thorough)
	}
	var tag meta.Tag
	if len(n.Tags) > 0 {
		tag = meta.Tag(n.Tags[0])
	}
	if i.hasTag(tag) {
		return i.store(ctx, n, cache.ManifestImport{Later: tag})
	}
	return i.store(ctx, n, cache.ManifestImport{Tag: tag})
}

// amend stores a manifest again if its record may lack a blob. Old records have neither foreign layers nor the
// configuration of a BuildKit cache.
func (i *imageTransfer) amend(ctx context.Context, n graph.Node, thorough bool) error {
	unlinked := slices.ContainsFunc(n.Blobs, func(b ocispec.Descriptor) bool {
		_, err := i.Meta.Blob(i.repo, b.Digest)
		return meta.Absent(err)
	})
	if unlinked || thorough && len(n.Optional) > 0 {
		return i.store(ctx, n, cache.ManifestImport{Amend: true})
	}
	return nil
}

// store imports a manifest without its blobs. w has only the options that differ between the calls.
func (i *imageTransfer) store(ctx context.Context, n graph.Node, w cache.ManifestImport) error {
	w.Repo, w.Digest = i.repo, n.Digest
	w.Actor, w.Limited = i.actor, i.limited
	w.Named, w.Again = w.Tag, true
	w.SparesLocal = i.repeated && w.Was == nil
	w.Read = meta.Manifest{Digest: n.Digest, MediaType: n.MediaType, Payload: n.Payload}
	return i.Cache.ImportManifest(ctx, w, i.at)
}

// tagAttachments sets the attachment tags of a graph. A tag that is rejected here becomes a gap.
func (i *imageTransfer) tagAttachments(ctx context.Context, g *graph.Graph) error {
	for _, n := range g.Nodes {
		for _, name := range n.Tags {
			err := i.setTag(ctx, i.mayAttach(meta.Tag(name)), n)
			if err == nil {
				err = i.hold(ctx, meta.Tag(name), n.Digest)
			}
			switch {
			case errors.Is(err, tagmove.ErrKept):
				i.reportLocalTag(meta.Tag(name))
			case rejected(err):
				g.Gaps = append(g.Gaps, n.Gap(err))
			case err != nil:
				return err
			}
		}
	}
	return nil
}

// setTag points a tag to a manifest. It does nothing for an empty tag.
func (i *imageTransfer) setTag(ctx context.Context, tag meta.Tag, n graph.Node) error {
	if tag == "" || i.tagPointsTo(tag, n.Digest) {
		return nil
	}
	isRoot := tag == i.as
	w := cache.ManifestImport{Tag: tag, Follows: i.follows && isRoot, Local: i.setsLocal && isRoot}
	if isRoot && i.limits.keepTags {
		w.Was = &i.was
	}
	return i.store(ctx, n, w)
}

// tagPointsTo reports whether a tag points to d here.
func (i *imageTransfer) tagPointsTo(tag meta.Tag, d digest.Digest) bool {
	now, err := i.Meta.ResolveTag(i.repo, tag)
	return err == nil && now.Digest == d
}

func (i *imageTransfer) hasTag(tag meta.Tag) bool {
	_, err := i.Meta.ResolveTag(i.repo, tag)
	return err == nil
}

// rejected reports whether this registry does not accept a manifest or its tag.
func rejected(err error) bool {
	return errors.Is(err, manifest.ErrInvalid) || trust.Refused(err) || errors.As(err, new(*meta.ImmutableError)) ||
		admission.Denied(err) || errors.Is(err, admission.ErrEmptyIndex)
}

// gapIfRejected turns the rejection of an attachment into a gap, because the image is of use without it.
func gapIfRejected(n graph.Node, err error) error {
	if n.Attached && rejected(err) {
		return graph.Absent(err)
	}
	return err
}
