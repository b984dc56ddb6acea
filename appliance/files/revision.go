package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/manifest"
)

// A revision is the next content of a tag.
type revision struct {
	was   digest.Digest // the manifest from which it was made; "" for a new tag
	top   []byte        // a manifest, or the index of a split directory
	parts []part        // of the index
}

// A merger makes the revisions of one upload. It reads only the parts of a tag that the upload concerns.
type merger struct {
	Uploader
	stored map[digest.Digest][]fileLayer // the parts that were read or pushed
}

// merge returns the present content of the tag with the files. It changes nothing in the registry.
func (m merger) merge(ctx context.Context, files fileset.Set) (r revision, err error) {
	var payload []byte
	if m.Tag != "" {
		r.was, payload, err = m.To.ReadTag(ctx, m.Repository, m.Tag)
		if err = m.unlessReplaced(err); err != nil {
			return r, err
		}
	}
	head, parts, err := m.open(payload)
	if err != nil {
		return r, err
	}
	delete(head.Annotations, fileset.PartMark) // of a part that is replaced
	old := slices.ContainsFunc(parts, func(p part) bool { return p.old })
	layers, changed, err := m.addFiles(ctx, parts, files)
	if err != nil {
		return r, err
	}
	if old && !changed { // the marks alone must not change a tag, which may be signed or immutable
		r.top = payload
		return r, nil
	}
	if err := checkDirectories(layers); err != nil {
		return r, err
	}
	switch size := sizeOf(parts); {
	case size > fileset.ManifestBytesMax:
		return r, fmt.Errorf("the files do not fit into one tag, which has room for about %d with such names; "+
			"use one tag for each architecture or release", fileset.ManifestBytesMax/(newPart(layers).bytes/len(layers)))
	case size <= wholeBytesMax && (m.Replace || len(parts) == 1):
		r.top = encodeWith(head, layers)
		return r, nil
	}
	if err := m.markOld(ctx, parts); err != nil {
		return r, err
	}
	if r.parts, err = m.balance(ctx, parts); err != nil {
		return r, err
	}
	r.top = encodeIndex(head, r.parts)
	return r, nil
}

// unlessReplaced returns the error of a read. Blocked files may be replaced, but a merge would publish them again.
func (m merger) unlessReplaced(err error) error {
	switch {
	case !errors.Is(err, bundle.ErrBlocked):
		return err
	case m.Replace:
		return nil
	}
	return fmt.Errorf("%s:%s: %w, so no files were added; upload all files again with --replace", m.Repository, m.Tag, err)
}

// addFiles replaces the parts that the files concern, and returns their layers.
func (m merger) addFiles(
	ctx context.Context, parts []part, files fileset.Set,
) (layers []fileLayer, changed bool, err error) {
	same := func(a, b fileLayer) bool { return a.name == b.name && a.Digest == b.Digest && a.bytes == b.bytes }
	concerned := distribute(parts, files)
	for i := range parts {
		more, is := concerned[i]
		if !is && !m.Replace {
			continue
		}
		before, err := m.read(ctx, parts[i])
		if err != nil {
			return nil, false, err
		}
		parts[i] = newPart(withFiles(before, more, m.Replace))
		changed = changed || before == nil || !slices.EqualFunc(before, parts[i].layers, same)
		layers = append(layers, parts[i].layers...)
	}
	return layers, changed, nil
}

// open returns the fields and the parts of the manifest of the tag. payload is nil for a new tag.
func (m merger) open(payload []byte) (head ocispec.Manifest, parts []part, err error) {
	head = newArtifact()
	if payload == nil {
		return head, []part{{}}, nil
	}
	skimmed := manifest.Skim(payload)
	if fileset.IsPart(skimmed) && !m.Replace {
		return head, nil, fmt.Errorf("%s:%s: %w; or upload all files with --replace", m.Repository, m.Tag,
			fileset.ErrOnlyPart)
	}
	if skimmed.IsIndex() {
		index := manifest.Stored(payload)
		for i, p := range fileset.PartsOf(index) {
			entry := index.Manifests[i]
			parts = append(parts, part{Part: p, bytes: int(entry.Size), old: entry.Annotations[fileset.PartMark] == ""})
		}
		if parts != nil {
			head.ArtifactType = cmp.Or(index.ArtifactType, artifactType)
			head.Annotations, head.Subject = index.Annotations, index.Subject
			return head, parts, nil
		}
	}
	head, err = m.parse(payload)
	return head, []part{newPart(layersOf(head))}, err
}

// parse parses a manifest, which must have only files.
func (m merger) parse(payload []byte) (ocispec.Manifest, error) {
	parsed, other := readArtifact(payload)
	if other != "" {
		return parsed, fmt.Errorf("%s:%s is %s, so nothing was changed; upload the files to another tag, "+
			"or delete this one first with skerry rm", m.Repository, m.Tag, other)
	}
	return parsed, nil
}

// read returns the layers of a part. The caller must not change them.
func (m merger) read(ctx context.Context, p part) ([]fileLayer, error) {
	if p.Digest == "" {
		return p.layers, nil
	}
	if layers, known := m.stored[p.Digest]; known {
		return layers, nil
	}
	payload, err := m.To.Unblocked(ctx, m.Repository, p.Digest)
	switch err = m.unlessReplaced(err); {
	case err != nil:
		return nil, err
	case payload == nil && m.Replace:
		return nil, nil
	case payload == nil:
		return nil, fileset.MissingPart(p.Digest)
	}
	parsed, err := m.parse(payload)
	if err != nil {
		return nil, err
	}
	m.stored[p.Digest] = layersOf(parsed)
	return m.stored[p.Digest], nil
}

// distribute returns the files by the positions of their parts. It has an empty set for each other part that
// checkDirectories must see.
func distribute(parts []part, files fileset.Set) map[int]fileset.Set {
	ranges := make(fileset.Parts, len(parts))
	for i, p := range parts {
		ranges[i] = p.Part
	}
	concerned := map[int]fileset.Set{}
	add := func(i int, more ...fileset.File) { concerned[i] = append(concerned[i], more...) }
	for _, f := range files {
		add(ranges.Holding(f.Name), f)
		for _, i := range partsAround(ranges, f.Name) {
			add(i)
		}
	}
	return concerned
}

// push stores a revision. It fails if the tag has changed since the merge.
func (m merger) push(ctx context.Context, r revision) error {
	for _, p := range r.parts {
		if _, known := m.stored[p.Digest]; known || p.payload == nil {
			continue
		}
		if err := m.To.PushManifest(ctx, m.Repository, "", p.payload); err != nil {
			return err
		}
		m.stored[p.Digest] = p.layers
	}
	if m.Tag == "" {
		return m.To.PushManifest(ctx, m.Repository, "", r.top)
	}
	return m.To.ReplaceTag(ctx, m.Repository, m.Tag, r.was, r.top)
}
