package centre

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// relist adds a list to h if the attachments of its present revision have changed. So a late signature also reaches
// the sites of a rollout that takes no new images. It returns a stalledError if it cannot make the list.
func (c *Centre) relist(ctx context.Context, h *rolloutHistory) error {
	if h.present() == "" {
		return nil
	}
	images, err := c.revisions.Images(h.present(), h.list())
	if err != nil {
		return err
	}
	list := sites.List{}
	for _, i := range images {
		if list[i.Ref()] != nil {
			continue
		}
		a, err := c.attachments(ctx, i)
		if err != nil {
			return degraded("%s cannot be read: %v; run skerry check", i, err)
		}
		if !a.Empty() {
			list[i.Ref()] = a
		}
	}
	d, docs, err := list.Encode()
	if err == nil && d != h.list() {
		err = c.revisions.Lists.Store(ctx, d, docs)
	}
	if errors.Is(err, plain.ErrLimit) || errors.Is(err, meta.ErrName) {
		return degraded("the list of the attachments of its %d images is too large; split the rollout", len(images))
	}
	if err == nil {
		h.Lists = withFirst(h.Lists, d)
	}
	return err
}

// attachments returns what is attached to an image now. A deleted image keeps its attachments, as the sites do.
func (c *Centre) attachments(ctx context.Context, i sites.Image) (*api.Attachments, error) {
	// The walk is local. If an impatient caller could end it, a large rollout would seem to be degraded.
	ctx = context.WithoutCancel(ctx)
	from := fileSkippingSource{graph.Stored{DB: c.Meta.DB, Repo: i.Repository}, c.directories}
	g, err := graph.Walk(ctx, admittedSource{from, c, i.Ref()}, i.Digest, graph.Options{})
	if errors.Is(err, graph.ErrAbsent) {
		return i.Attached, nil
	}
	if err != nil {
		return nil, err
	}
	a := &api.Attachments{Manifests: attachedManifests(g)}
	for _, gap := range g.Gaps {
		if errors.Is(gap.Err, plain.ErrLimit) {
			a.Truncated = gap.Name() + ": " + gap.Err.Error()
		} else if !slices.Contains(i.Without, gap.Digest) {
			a.Absent = append(a.Absent, gap.Digest)
		}
	}
	a.Optional, err = c.optional(i.Repository, g)
	return a, err
}

// attachedManifests returns how the attachments of a graph are found. The entries of a fallback index count as
// referrers, because sites do not store that index.
func attachedManifests(g graph.Graph) (all []api.Attachment) {
	for _, n := range g.Nodes {
		referrer := n.Parent != "" && !n.Entry
		for _, tag := range n.Tags {
			all = append(all, api.Attachment{Digest: n.Digest, Tag: meta.Tag(tag)})
			referrer = referrer && meta.Tag(tag).AttachedTo() != n.Parent
		}
		if referrer {
			all = append(all, api.Attachment{Digest: n.Digest, Subject: n.Parent})
		}
	}
	for _, index := range g.Fallbacks {
		for _, entry := range manifest.Stored(index.Payload).Manifests {
			all = append(all, api.Attachment{Digest: entry.Digest, Subject: index.Parent})
		}
	}
	slices.SortFunc(all, func(a, b api.Attachment) int {
		return cmp.Or(cmp.Compare(a.Tag, b.Tag), cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Digest, b.Digest))
	})
	return slices.Compact(all)
}

// optional returns the optional parts of a graph that are here. An entry of an unknown type is one of them, because
// a site takes it for an optional blob until it has the manifest.
func (c *Centre) optional(repo meta.RepoName, g graph.Graph) (all []digest.Digest, err error) {
	for _, n := range g.Nodes {
		if n.Entry && !manifest.IsManifest(n.MediaType) {
			all = append(all, n.Digest)
		}
		for _, blob := range n.Optional {
			b, err := c.Meta.Blob(repo, blob.Digest)
			if err != nil && !meta.Absent(err) {
				return nil, err
			}
			if err == nil && !b.Remote {
				all = append(all, blob.Digest)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}
