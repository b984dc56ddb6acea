package registry

import (
	"context"
	"errors"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// A Manifest is what the metadata records of a manifest.
type Manifest = manifest.References

// parse returns the references of a manifest that is pushed. Errors wrap [ErrManifest]. An unclear manifest is refused
// only if it is new, so that an image that is stored can still be tagged and copied.
func (r repository) parse(ctx context.Context, p manifestPush) (Manifest, error) {
	m, err := manifest.Parse(p.mediaType, p.payload)
	if errors.Is(err, manifest.ErrUnclear) {
		_, _, absent := r.meta.StatManifest(r.name, p.digest)
		if absent == nil || ctx.Value(internalRequestKey{}) != nil { // the registry itself pushes only what it has
			err = nil
		}
	}
	return m.References(), err
}

// parseTags returns the tags that a push sets: the tag of its path, if any, and those of its tag parameters, each once.
func parseTags(first meta.Tag, params []string) ([]meta.Tag, error) {
	tags := make([]meta.Tag, 0, 1+len(params))
	seen := make(map[meta.Tag]bool, 1+len(params))
	if first != "" {
		tags, seen[first] = append(tags, first), true
	}
	for _, s := range params {
		tag, err := meta.ParseTag(s)
		if err != nil {
			return nil, tagInvalid(s)
		}
		if !seen[tag] {
			tags, seen[tag] = append(tags, tag), true
		}
	}
	return tags, nil
}
