package source

import (
	"slices"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/remote"
)

// Filter returns the platform filter of a walk. Without platforms it returns nil, which selects all.
func Filter(platforms []remote.Platform) func(*ocispec.Platform) bool {
	if len(platforms) == 0 {
		return nil
	}
	return func(of *ocispec.Platform) bool {
		return slices.ContainsFunc(platforms, func(p remote.Platform) bool { return p.Runs(of) })
	}
}

// Platforms is [Filter] for names such as linux/amd64.
func Platforms(names []string) func(*ocispec.Platform) bool { return Filter(ParsePlatforms(names)) }

// ParsePlatforms parses names that the caller has validated. It skips invalid ones.
func ParsePlatforms(names []string) (all []remote.Platform) {
	for _, name := range names {
		if p, err := remote.ParsePlatform(name); err == nil {
			all = append(all, p)
		}
	}
	return all
}
