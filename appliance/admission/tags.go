package admission

import (
	"path"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

// This file has the rule of the gate's field pushes: a tag that serves an admitted image moves only to an admitted
// image (ADR 208).

// GuardsTags reports whether the gate covers repo, and has the field pushes.
func (c *Checker) GuardsTags(repo meta.RepoName) (bool, error) {
	if gate, err := c.db.Gate(); err != nil || !gate.Covers(repo) {
		return false, err
	}
	spec, _, err := readScanner(c.db)
	return spec.Gate != nil && spec.Gate.Pushes, err
}

// CheckMove returns a [*TagWaitsError] or a [*MissingPlatformError] if the gate keeps a tag from a stored image. It is
// for moves in the background. If a client waits for the move, use a [Mover].
func (c *Checker) CheckMove(repo meta.RepoName, tag meta.Tag, d digest.Digest) error {
	if guards, err := c.GuardsTags(repo); err != nil || !guards {
		return err
	}
	tags, err := c.readTags(repo, []meta.Tag{tag})
	if err != nil || tags[0].Digest == d {
		return err
	}
	served, err := c.servedBy(repo, tags)
	if err != nil || len(served) == 0 {
		return err
	}
	next, err := c.partsOf(repo, d, nil)
	if err != nil {
		return err
	}
	return c.mayMove(repo, tags[0], served, next)
}

// readTags returns the state of tags. A missing tag has only its name.
func (c *Checker) readTags(repo meta.RepoName, tags []meta.Tag) (all []meta.TagInfo, err error) {
	for _, tag := range tags {
		info, err := c.db.ResolveTag(repo, tag)
		if err != nil && !meta.Absent(err) {
			return nil, err
		}
		info.Tag = tag
		all = append(all, info)
	}
	return all, nil
}

// servedBy returns the platforms that machines can pull by any of the tags.
func (c *Checker) servedBy(repo meta.RepoName, tags []meta.TagInfo) (served imageParts, err error) {
	for _, tag := range tags {
		if tag.Digest == "" {
			continue
		}
		parts, err := c.partsOf(repo, tag.Digest, nil)
		if err != nil {
			return nil, err
		}
		served = append(served, parts.served()...)
	}
	return served, nil
}

// An imagePart is a manifest of an image that is no index, or a blocked index.
type imagePart struct {
	Verdict
	platform    string            // "" if no index names it
	listedAs    *ocispec.Platform // as the index has it
	attestation bool
	absent      bool
}

type imageParts []imagePart

// partsOf returns the parts of an image behind the gate. If repo lacks the manifest d, its payload may be given.
func (c *Checker) partsOf(repo meta.RepoName, d digest.Digest, payload []byte) (all imageParts, err error) {
	seen := map[digest.Digest]bool{}
	for queue := []ocispec.Descriptor{{Digest: d}}; len(queue) > 0; queue = queue[1:] {
		entry := queue[0]
		if seen[entry.Digest] || graph.IsCacheBlob(entry) {
			continue
		}
		seen[entry.Digest] = true
		v, m, err := c.read(repo, entry.Digest)
		if err != nil && !meta.Absent(err) {
			return nil, err
		}
		part := imagePart{Verdict: v, attestation: graph.IsAttestation(entry), absent: err != nil}
		if part.absent && entry.Digest == d {
			m.Payload, part.absent = payload, payload == nil
			if part.absent || scan.ImageOf(d, payload).Applicable() {
				part.State = Waiting
			}
		}
		part.platform, part.listedAs = platformName(entry.Platform), entry.Platform
		children := manifest.Stored(m.Payload).Manifests
		if len(children) == 0 {
			all = append(all, part)
		}
		queue = append(queue, children...)
	}
	return all, nil
}

// platformName returns "" for nil.
func platformName(p *ocispec.Platform) string {
	switch {
	case p == nil:
		return ""
	case p.Architecture == "arm64" && p.Variant == "v8": // which is the default
		return p.OS + "/arm64"
	}
	return path.Join(p.OS, p.Architecture, p.Variant)
}

func (p imageParts) worst() (worst Verdict) {
	for _, part := range p {
		if part.worseThan(worst) {
			worst = part.Verdict
		}
	}
	return worst
}

// served returns the platforms that machines can pull.
func (p imageParts) served() imageParts {
	return slices.DeleteFunc(slices.Clone(p), func(part imagePart) bool {
		return part.absent || part.attestation || !part.Admitted()
	})
}

func (p imageParts) denied() (all []digest.Digest) {
	for _, part := range p {
		if !part.Admitted() {
			all = append(all, part.Digest)
		}
	}
	return all
}
