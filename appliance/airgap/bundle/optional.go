package bundle

import (
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"
)

// AddOptional is like [ImageList.Add] for an image that the file does not ask for. If the image is missing, the bundle
// gets a warning, and counts as complete. Add overrides AddOptional, in either order.
func (w *ImageList) AddOptional(image string, platforms []Platform) {
	if _, known := w.Platforms[image]; known && !w.optional[image] {
		return
	}

	w.Add(image, platforms)
	if w.optional == nil {
		w.optional = map[string]bool{}
	}
	w.optional[image] = true
}

// excuseOptional turns the failures of optional images into warnings.
func (w *ImageList) excuseOptional(listed map[string]*repoContent) {
	for _, image := range slices.Sorted(maps.Keys(w.optional)) {
		if content := listed[image]; content != nil {
			w.Warnings = append(w.Warnings, content.lacking...)
			content.lacking = nil
			content.optional = true
		}
	}
}

// optionalManifests returns the manifests that only optional images have.
func optionalManifests(all []*repoContent) map[digest.Digest]bool {
	optional := map[digest.Digest]bool{}
	for _, content := range all {
		for _, m := range content.Manifests {
			if before, known := optional[m.Digest]; before || !known {
				optional[m.Digest] = content.optional
			}
		}
	}

	maps.DeleteFunc(optional, func(_ digest.Digest, is bool) bool { return !is })
	return optional
}

// reportLoss records why a manifest is left out.
func (s *state) reportLoss(manifest digest.Digest, message string) {
	if s.Optional[manifest] {
		s.Warnings = append(s.Warnings, message)
	} else {
		s.Lacking = append(s.Lacking, message)
	}
}
