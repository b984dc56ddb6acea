package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

const (
	// sampleTags is how many tags of a repository [Catalog.Contents] reads.
	sampleTags = 3
	// sampleBytesMax is the size of the largest manifest that it reads.
	sampleBytesMax = 256 << 10
)

// isAttached reports whether a tag has the name of a signature, an attestation or an SBOM.
func isAttached(tag meta.Tag) bool { return api.ArtifactKind(tag, "", nil) != "" }

// Contents returns what the first tags of a repository are, such as "Image", "Helm chart" or "Files".
func (c *Catalog) Contents(ctx context.Context, v api.Viewer, repo meta.RepoName) (kinds []string, err error) {
	if err := checkVisible(ctx, v, repo); err != nil {
		return nil, err
	}
	var tags []meta.Tag
	seen := 0
	err = c.Meta.EachTag(repo, "", meta.UseFacts{}, func(u meta.ImageUse) bool {
		if !isAttached(u.Tag) {
			tags = append(tags, u.Tag)
		}
		seen++
		return len(tags) < sampleTags && seen < readMax
	})
	if err != nil && !meta.Absent(err) {
		return nil, err
	}
	for _, tag := range tags {
		kind, err := c.contentOf(repo, tag)
		if err != nil && !meta.Absent(err) {
			return nil, err
		}
		if kind != "" && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds, nil
}

// contentOf returns what a tag is, or "" if its manifest is too large for a list.
func (c *Catalog) contentOf(repo meta.RepoName, tag meta.Tag) (string, error) {
	info, err := c.Meta.ResolveTag(repo, tag)
	if err != nil || info.Size > sampleBytesMax {
		return "", err
	}
	m, err := c.Meta.Manifest(repo, info.Digest)
	if err != nil {
		return "", err
	}
	in := manifest.Stored(m.Payload)
	artifactType := in.ArtifactType
	if in.Config != nil && !manifest.IsImageConfig(in.Config.MediaType) {
		artifactType = cmp.Or(artifactType, in.Config.MediaType)
	}
	if artifactType == "" {
		return "Image", nil
	}
	other := "Artifact"
	if fileset.PartsOf(in) != nil {
		other = "Files"
	}
	for _, layer := range in.Layers {
		if fileset.Name(layer) != "" {
			other = "Files"
		}
	}
	return cmp.Or(api.ArtifactKind("", artifactType, in.Annotations), other), nil
}

// Signed returns for each image whether a signature is "present", "none" or "unknown". It verifies no signature.
func (c *Catalog) Signed(ctx context.Context, v api.Viewer, all []api.TaggedImage) (map[digest.Digest]string, error) {
	brief, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	signed := map[digest.Digest]string{}
	for _, i := range all {
		if err := checkVisible(ctx, v, i.Repository); err != nil {
			return nil, err
		}
		if signed[i.Digest] != "" {
			continue
		}
		referrers, err := c.referrers(brief, i.Repository, i.Digest)
		if err != nil {
			return nil, err
		}
		has := func(kind string) bool {
			return slices.ContainsFunc(referrers, func(r api.Referrer) bool { return r.Kind == kind })
		}
		switch {
		case has(api.KindSignature):
			signed[i.Digest] = "present"
		case has(api.KindBundle), len(referrers) >= graph.ManifestsMax:
			signed[i.Digest] = unsure
		default:
			signed[i.Digest] = "none"
		}
	}
	return signed, nil
}
