package inventory

import (
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strings"
)

// readBitnami reads the names in .bitnami_components.json. The file is a gap, unless [DescribedBySBOMs] holds.
func readBitnami(name, text string) (*File, error) {
	f, err := noReader(name, nil)
	var components map[string]struct{}
	if json.Unmarshal([]byte(text), &components) == nil {
		f.Components = slices.Sorted(maps.Keys(components))
	}
	return f, err
}

// DescribedBySBOMs reports whether f is Bitnami's list of components, and an SBOM among the files has each of them.
func DescribedBySBOMs(f *File, files []*File) bool {
	if len(f.Components) == 0 {
		return false
	}
	described := map[string]bool{}
	for _, sbom := range files {
		if sbom.Kind != SBOM || !strings.HasPrefix(sbom.Path, "opt/bitnami/") {
			continue
		}
		component, _, _ := strings.Cut(strings.TrimPrefix(path.Base(sbom.Path), ".spdx-"), ".spdx")
		for _, p := range sbom.Packages {
			described[component], described[p.Name] = true, true
		}
	}
	return !slices.ContainsFunc(f.Components, func(name string) bool { return !described[name] })
}
