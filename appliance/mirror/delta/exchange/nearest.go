package exchange

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/meta"
)

var (
	// versionTag splits a tag such as v3.12.8-alpine into its numbers and the rest.
	versionTag = lazy.Regexp(`^\D*(\d+)\.(\d+)(?:\.(\d+))?(.*)$`)
	// buildMarks matches the parts of that rest which differ between the builds of one variant.
	buildMarks = lazy.Regexp(`[0-9a-f]{7,}|alpha|beta|rc|[^a-z]`)
)

// A version is the place of an image among the releases of its repository.
type version struct {
	number  float64 // a minor release counts more than any patch release, and a major release more than both
	variant string  // for example "alpine"
}

// versionOf returns the version in the most exact of the tags, or nil if they have none.
func versionOf(tags []meta.Tag) *version {
	var longest []string
	for _, tag := range tags {
		if m := versionTag().FindStringSubmatch(string(tag)); m != nil && (longest == nil || len(m[0]) > len(longest[0])) {
			longest = m
		}
	}
	if longest == nil {
		return nil
	}
	v := &version{variant: buildMarks().ReplaceAllString(longest[4], "")}
	for _, text := range longest[1:4] {
		n, _ := strconv.ParseFloat(text, 64) // a missing number is 0
		v.number = v.number*1e6 + n
	}
	return v
}

// compare returns a negative number if a is nearer to v than b is.
func (v *version) compare(a, b *version) int {
	switch {
	case a.variant == v.variant && b.variant != v.variant:
		return -1
	case a.variant != v.variant && b.variant == v.variant:
		return 1
	}
	return cmp.Compare(math.Abs(a.number-v.number), math.Abs(b.number-v.number))
}

// sortByVersion sorts old layers by how near the versions of their images are to that of the new layer. Layers without
// a version keep their places, because a moved tag may have left the best one.
func sortByVersion(olds []meta.Blob, layer digest.Digest, images []*image) {
	at := slices.IndexFunc(images, func(i *image) bool { return i.version != nil && i.index(layer) >= 0 })
	if at < 0 {
		return
	}
	next := images[at].version
	nearest := map[digest.Digest]*version{}
	for _, i := range images {
		for _, l := range i.Layers {
			if known := nearest[l.Digest]; i.version != nil && (known == nil || next.compare(i.version, known) < 0) {
				nearest[l.Digest] = i.version
			}
		}
	}
	sorted := slices.DeleteFunc(slices.Clone(olds), func(b meta.Blob) bool { return nearest[b.Digest] == nil })
	slices.SortStableFunc(sorted, func(a, b meta.Blob) int { return next.compare(nearest[a.Digest], nearest[b.Digest]) })
	for n, old := range olds {
		if nearest[old.Digest] != nil {
			olds[n], sorted = sorted[0], sorted[1:]
		}
	}
}

// sizeGap grades the difference of two sizes, from 0 to 3. The grades are coarse, so that chance does not put an old
// build before the last one.
func sizeGap(a, b int64) int {
	grade, _ := slices.BinarySearch([]float64{1.02, 1.2, 2}, float64(max(a, b))/float64(max(min(a, b), 1)))
	return grade
}
