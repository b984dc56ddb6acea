package files

import (
	"cmp"
	"context"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
)

const (
	// wholeBytesMax is the size above which a manifest is split.
	wholeBytesMax = 1 << 20
	// A directory is cut into partsUsual parts, unless they would be smaller than partBytesMin. That leaves room to grow
	// within [fileset.PartsMax].
	partsUsual   = 80
	partBytesMin = 128 << 10
)

// A part is a range of the files of a tag. A part that stays as it is has a digest, and no layers. The others get their
// digest and their payload from encodeIndex.
type part struct {
	fileset.Part
	bytes   int
	layers  []fileLayer
	payload []byte
	old     bool // it was stored without [fileset.PartMark]
}

func newPart(sorted []fileLayer) part {
	p := part{layers: sorted}
	for _, l := range sorted {
		p.First = cmp.Or(p.First, l.name)
		p.bytes += l.bytes
	}
	return p
}

func sizeOf(parts []part) (bytes int) {
	for _, p := range parts {
		bytes += p.bytes
	}
	return bytes
}

// markOld reads the parts that lack their mark, so that encodeIndex encodes them again.
func (m merger) markOld(ctx context.Context, parts []part) error {
	for i, p := range parts {
		if !p.old {
			continue
		}
		layers, err := m.read(ctx, p)
		if err != nil {
			return err
		}
		parts[i] = newPart(layers)
	}
	return nil
}

// balance drops empty parts, and cuts those that have grown to twice the usual size. If there are too many parts then,
// it joins the smallest neighbours. All other parts keep their digests.
func (m merger) balance(ctx context.Context, before []part) (parts []part, err error) {
	usual := max(partBytesMin, sizeOf(before)/partsUsual)
	for _, p := range before {
		if p.layers != nil && p.bytes > 2*usual {
			parts = append(parts, p.cut(p.bytes/usual)...)
		} else if p.bytes > 0 {
			parts = append(parts, p)
		}
	}
	for len(parts) > fileset.PartsMax {
		at := 0
		for i := range len(parts) - 1 {
			if sizeOf(parts[i:i+2]) < sizeOf(parts[at:at+2]) {
				at = i
			}
		}
		var joined []fileLayer
		for _, p := range parts[at : at+2] {
			layers, err := m.read(ctx, p)
			if err != nil {
				return nil, err
			}
			joined = append(joined, layers...)
		}
		parts = slices.Replace(parts, at, at+2, newPart(joined))
	}
	return parts, nil
}

// cut returns up to n parts of about equal size. Each has a valid name, and no name is in two of them.
func (p part) cut(n int) (parts []part) {
	from, bytes := 0, 0
	for i, l := range p.layers[:len(p.layers)-1] {
		bytes += l.bytes
		if bytes >= p.bytes/n && l.name != "" && l.name != p.layers[i+1].name {
			parts = append(parts, newPart(p.layers[from:i+1]))
			from, bytes = i+1, 0
		}
	}
	return append(parts, newPart(p.layers[from:]))
}

// encodeIndex encodes the changed parts, and returns the JSON of their index. It has the fields of head.
func encodeIndex(head ocispec.Manifest, parts []part) []byte {
	index := ocispec.Index{
		Versioned: newArtifact().Versioned, MediaType: ocispec.MediaTypeImageIndex,
		ArtifactType: cmp.Or(head.ArtifactType, artifactType), Subject: head.Subject, Annotations: head.Annotations,
	}
	each := newArtifact()
	each.ArtifactType = index.ArtifactType
	each.Annotations = map[string]string{fileset.PartMark: "true"}
	if created := head.Annotations[ocispec.AnnotationCreated]; created != "" { // the time of the layers of ORAS
		each.Annotations[ocispec.AnnotationCreated] = created
	}
	for i := range parts {
		p := &parts[i]
		if p.Digest == "" {
			p.payload = encodeWith(each, p.layers)
			p.Digest, p.bytes = digest.FromBytes(p.payload), len(p.payload)
		}
		index.Manifests = append(index.Manifests, ocispec.Descriptor{
			MediaType: each.MediaType, Digest: p.Digest, Size: int64(p.bytes),
			Annotations: map[string]string{fileset.FirstName: p.First, fileset.PartMark: "true"},
		})
	}
	return encode(index)
}
