package scans

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/meta"
)

// listedMax limits the findings and unassessed items that are listed for all platforms of an image.
const listedMax = 50_000

// attestation is the platform of a manifest in an index that is not an image.
const attestation = "unknown/unknown"

// addNamed adds the images of the request, without reading the rest of the repository.
func (r *reportBuilder) addNamed(ctx context.Context, repo meta.RepoName) error {
	for _, d := range r.Digests {
		top, names, err := r.service.rootOf(image{repo, d})
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		i, err := r.rollUp(repo, top)
		if err == nil && r.Details {
			err = r.addDetails(&i, top, names)
		}
		if err == nil {
			err = r.add(i, top)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rootOf returns an image, and the names that its indexes give to the platforms.
func (s *Service) rootOf(i image) (top rootImage, names map[digest.Digest]string, err error) {
	names = map[digest.Digest]string{}
	top.digest = i.digest
	top.tags, err = s.Meta.TagsOn(i.repo, i.digest)
	top.descend([]digest.Digest{i.digest}, func(d digest.Digest) (children []digest.Digest, stored bool) {
		m, failed := s.Meta.Manifest(i.repo, d)
		if !meta.Absent(failed) {
			err = cmp.Or(err, failed)
		}
		for _, child := range manifest.Stored(m.Payload).Manifests {
			children = append(children, child.Digest)
			if p := child.Platform; p != nil {
				names[child.Digest] = fmt.Sprintf("%.255s", path.Join(p.OS, p.Architecture, p.Variant))
			}
		}
		return children, failed == nil
	})
	return top, names, err
}

// addDetails adds the names of the platforms, and their findings.
func (r *reportBuilder) addDetails(i *api.ScannedImage, top rootImage, names map[digest.Digest]string) error {
	for _, d := range top.absent {
		if names[d] != attestation {
			i.AbsentPlatforms = append(i.AbsentPlatforms, cmp.Or(names[d], d.String()))
		}
	}
	for at := range i.Platforms {
		p := &i.Platforms[at]
		p.Platform = names[p.Digest]
		if p.Coverage == api.Pending || r.isSearch() {
			continue
		}
		if err := r.list(i.Repository, p, listedMax/len(i.Platforms)); err != nil {
			return err
		}
	}
	return nil
}

// list adds at most limit findings and unassessed items to a platform.
func (r *reportBuilder) list(repo meta.RepoName, p *api.ScannedPlatform, limit int) error {
	entry, at := r.resultSet.lookUp(image{repo, p.Digest})
	err := r.resultSet.segments[at].Each(entry, func(h results.Hit) bool {
		switch {
		case len(p.Findings)+len(p.Unassessed) >= limit:
			p.Truncated = true
		case h.ID == "":
			p.Unassessed = append(p.Unassessed, h.ScanPackage)
		default:
			h.Ignored = r.allowlist.reason(repo, &h, r.entryUse)
			p.Findings = append(p.Findings, h.ScanFinding)
		}
		return !p.Truncated
	})
	slices.SortFunc(p.Findings, func(a, b api.ScanFinding) int {
		return cmp.Or(a.Rank()-b.Rank(), cmp.Compare(a.Package, b.Package), cmp.Compare(a.ID, b.ID),
			cmp.Compare(a.Path, b.Path))
	})
	return err
}
