package centre

import (
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
)

// candidateTags are the tags of one repository that match an entry of spec.images. Each list has the newest first.
type candidateTags struct {
	spec      resource.RolloutImages
	present   map[sites.Name]digest.Digest // the tags of the present revision
	order     newest.Order                 // zero unless the order of pushes decides
	reordered []newest.Tag                 // see fromLastArrival

	good       []sites.Image
	unreplaced []sites.Image // withdrawn; they stay in the revision if no good image needs their places
	recalled   []sites.Image // withdrawn after they were sent to sites, or denied after they were good
	denied     []deniedImage
	offered    []sites.Image // the good tags if nothing were denied
	fellBack   bool          // a good tag has an image from the history
}

// addTo adds the tags that spec.newest and spec.order choose.
func (c *candidateTags) addTo(s *selectedImages) {
	if c.spec.Newest == 0 {
		s.images = append(s.images, slices.Concat(c.good, c.unreplaced)...)
		return
	}
	ranked := slices.Concat(c.ranked(), c.unreplaced)
	if c.spec.Order != "" {
		s.images = append(s.images, firstImages(ranked, c.spec.Newest)...)
		return
	}
	chosen := ranked[:min(len(ranked), c.spec.Newest)]
	if len(versions(chosen)) == 0 && len(versions(c.inPresent(c.recalled))) > 0 && len(versions(c.good)) > 0 {
		chosen = c.previousVersions()
	}
	s.images = append(s.images, chosen...)
	if all := versions(slices.Concat(chosen, c.inPresent(c.good))); len(all) > 0 && !hasTag(chosen, all[0]) {
		s.displaced = append(s.displaced, all[0])
	}
}

// ranked returns the good tags, the newest first. Without an order, one tag that is no version makes the push time
// decide. A recalled tag counts for that, so that its withdrawal does not replace the other images too.
func (c *candidateTags) ranked() []sites.Image {
	if c.spec.Order == resource.OrderPushed {
		return c.good
	}
	sorted := byVersion(c.good)
	if len(sorted) < len(c.good) || len(byVersion(c.recalled)) < len(c.recalled) {
		return c.good
	}
	return sorted
}

// previousVersions chooses the tags if only stray tags would replace a withdrawn version. It prefers the highest
// version, then the tags that the sites have, and then the other versions.
func (c *candidateTags) previousVersions() (chosen []sites.Image) {
	all := versions(c.good)
	for _, i := range slices.Concat(all[:1], c.inPresent(c.good), all) {
		if len(chosen) < c.spec.Newest && !hasTag(chosen, i) {
			chosen = append(chosen, i)
		}
	}
	return chosen
}

func (c *candidateTags) inPresent(images []sites.Image) []sites.Image {
	return slices.DeleteFunc(slices.Clone(images), func(i sites.Image) bool { return c.present[i.Name()] == "" })
}

func hasTag(images []sites.Image, of sites.Image) bool {
	return slices.ContainsFunc(images, func(i sites.Image) bool { return i.Tag == of.Tag })
}

// firstImages returns all tags of the first n distinct images.
func firstImages(ranked []sites.Image, n int) (chosen []sites.Image) {
	taken := map[digest.Digest]bool{}
	for _, i := range ranked {
		if taken[i.Digest] || len(taken) < n {
			taken[i.Digest] = true
			chosen = append(chosen, i)
		}
	}
	return chosen
}

// versions returns the images whose tags are versions, the highest first.
func versions(images []sites.Image) []sites.Image {
	return slices.DeleteFunc(byVersion(images), func(i sites.Image) bool { return !resource.IsVersion(string(i.Tag)) })
}

// byVersion is like versions, but takes bare numbers for versions, as rollouts without an order do.
func byVersion(images []sites.Image) (sorted []sites.Image) {
	tags := make([]string, len(images))
	position := make(map[string]int, len(images))
	for n, i := range images {
		tags[n] = string(i.Tag)
		position[tags[n]] = n
	}
	for _, tag := range resource.ByVersion(tags) {
		sorted = append(sorted, images[position[tag]])
	}
	return sorted
}
