package meta

import (
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
)

// attachedSuffixes returns the ends of attached tags. The first is that of a list of referrers.
func attachedSuffixes() []string { return []string{"", ".sig", ".att", ".sbom"} }

// AttachedTags returns the tags under which cosign and ORAS store signatures and other artifacts about image d.
func AttachedTags(d digest.Digest) (tags []Tag) {
	name := strings.Replace(d.String(), ":", "-", 1)
	for _, suffix := range attachedSuffixes() {
		tags = append(tags, Tag(name+suffix))
	}
	return tags
}

// AttachedTo returns the image of which t is one of the [AttachedTags], or "".
func (t Tag) AttachedTo() digest.Digest {
	name, _, _ := strings.Cut(string(t), ".")
	if !strings.HasPrefix(name, "sha") || !slices.Contains(attachedSuffixes(), string(t[len(name):])) {
		return ""
	}
	d := digest.Digest(strings.Replace(name, "-", ":", 1))
	var buf [packedMax]byte
	if _, err := appendDigest(buf[:0], d); err != nil {
		return ""
	}
	return d
}

// About returns the image that manifest d is about because d has tag t, or "". A tag that names its own image is an
// ordinary one; oc-mirror makes such tags.
func (t Tag) About(d digest.Digest) digest.Digest {
	if image := t.AttachedTo(); image != d {
		return image
	}
	return ""
}
