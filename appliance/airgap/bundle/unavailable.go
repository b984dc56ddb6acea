package bundle

import (
	"cmp"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/meta"
)

// This file leaves out an image if the blob of an attachment is unavailable, as after 429, 5xx or a timeout. A later
// bundle may get that blob, so the image must not travel without its signature.

// A partLink leads from a manifest to one of its entries or attachments.
type partLink struct {
	parent, part digest.Digest
	attached     bool
}

// partLinks returns the links between the manifests of a repository.
func partLinks(r Repository, refs map[digest.Digest]references) (all []partLink) {
	for _, m := range r.Manifests {
		all = append(all, partLink{refs[m.Digest].subject, m.Digest, true})
		for _, tag := range m.Tags {
			all = append(all, partLink{meta.Tag(tag).AttachedTo(), m.Digest, true})
		}
		for _, entry := range refs[m.Digest].manifests {
			all = append(all, partLink{m.Digest, entry.Digest, graph.IsAttestation(entry)})
		}
	}
	return slices.DeleteFunc(all, func(l partLink) bool {
		_, known := refs[l.parent]
		return !known || l.parent == l.part
	})
}

// failedImages returns the reason for each manifest that has an attachment with an unavailable blob, at any depth.
func (s *state) failedImages(refs map[digest.Digest]references, links []partLink) map[digest.Digest]string {
	incomplete, failed := map[digest.Digest]string{}, map[digest.Digest]string{}
	for d, r := range refs {
		for _, b := range r.blobs {
			if slices.Contains(s.Unavailable, b.Digest) {
				incomplete[d] = s.Lost[b.Digest]
			}
		}
	}
	for range depthMax {
		for _, l := range links {
			incomplete[l.parent] = cmp.Or(incomplete[l.parent], incomplete[l.part])
			if l.attached || failed[l.part] != "" {
				failed[l.parent] = cmp.Or(failed[l.parent], incomplete[l.part])
			}
		}
	}
	return failed
}

// withoutFailedImages returns the manifests of r without the failed images, and without the parts that only these
// need. It adds the images to Lacking, and their names to damaged.
func (s *state) withoutFailedImages(
	r Repository, refs map[digest.Digest]references, damaged map[digest.Digest]string,
) []Manifest {
	if len(s.Unavailable) == 0 {
		return r.Manifests
	}
	links := partLinks(r, refs)
	failed := s.failedImages(refs, links)
	kept := map[digest.Digest]bool{}
	for _, m := range r.Manifests {
		why := failed[m.Digest]
		if why != "" {
			damaged[m.Digest] = m.name(r.Name)
		}
		if m.isOnlyPart(links) {
			continue
		}
		kept[m.Digest] = why == ""
		if why != "" {
			for _, name := range m.names(r.Name) {
				s.reportLoss(m.Digest, name+": an attachment is unavailable: "+why)
			}
		}
	}
	for range depthMax {
		for _, l := range links {
			kept[l.part] = kept[l.part] || kept[l.parent]
		}
	}
	return slices.DeleteFunc(slices.Clone(r.Manifests), func(m Manifest) bool { return !kept[m.Digest] })
}

// isOnlyPart reports whether a manifest is in the bundle only because another one is.
func (m Manifest) isOnlyPart(links []partLink) bool {
	named := slices.ContainsFunc(m.Tags, func(tag string) bool { return !isAttached(tag) })
	return !named && slices.ContainsFunc(links, func(l partLink) bool {
		return l.part == m.Digest && (l.attached || m.Child)
	})
}
