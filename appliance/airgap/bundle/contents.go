package bundle

import (
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// Contents sorts the images of a bundle for a summary. It does not count the children of indexes.
type Contents struct {
	Remarked    []string // the names of images with a remark, each followed by its remark
	Tagged      []string // the other names with a tag
	Pinned      []string // the other images, as repository@digest
	Attachments int      // signatures and other referrers
}

// Contents returns the contents of the bundle in dir, which has the index x.
func (x *Index) Contents(dir string) (c Contents) {
	b := newBundle(dir, *x)
	for _, r := range x.Repositories {
		for _, m := range r.Manifests {
			names := m.names(r.Name)
			switch {
			case b.subject(m) != "" && !slices.ContainsFunc(m.Tags, func(tag string) bool { return !isAttached(tag) }):
				c.Attachments++
			case m.Remark != "":
				for _, name := range names {
					c.Remarked = append(c.Remarked, name+", "+m.Remark)
				}
			case len(m.Tags) > 0:
				c.Tagged = append(c.Tagged, names...)
			default:
				c.Pinned = append(c.Pinned, names...)
			}
		}
	}
	return c
}

// subject returns the manifest to which m is attached, or "".
func (b *Bundle) subject(m Manifest) digest.Digest {
	payload, _ := b.Document(m.Digest) // an unreadable manifest is listed as an image
	return arriving{Manifest: m, references: referencesOf(manifest.Stored(payload))}.about()
}
