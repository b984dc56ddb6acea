package bundle

import (
	"slices"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// Contents sorts the images of a bundle for a summary. It does not count the children of indexes.
type Contents struct {
	Remarked    []string // the names of images with a remark, each followed by its remark
	Tagged      []string // the other names with a tag
	Pinned      []string // the other images, as repository@digest
	BareCharts  []string // the Helm charts without a remark; they were named as images, so their images were not read
	Attachments int      // signatures and other referrers
}

// Contents returns the contents of the bundle in dir, which has the index x.
func (x *Index) Contents(dir string) (c Contents) {
	b := newBundle(dir, *x)
	for _, r := range x.Repositories {
		for _, m := range r.Manifests {
			names := m.names(r.Name)
			payload, _ := b.Document(m.Digest) // an unreadable manifest is listed as an image
			stored := manifest.Stored(payload)
			if stored.IsChart() && m.Remark == "" {
				c.BareCharts = append(c.BareCharts, names...)
			}
			subject := parsedManifest{Manifest: m, references: referencesOf(stored)}.attachedTo()
			switch {
			case subject != "" && !slices.ContainsFunc(m.Tags, func(tag string) bool { return !isAttached(tag) }):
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
