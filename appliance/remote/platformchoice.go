package remote

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// This file chooses the entries of an index as container runtimes do (ADR 272).

func platformOf(image *ocispec.Platform) Platform {
	return Platform{image.OS, image.Architecture, image.Variant}
}

// Names reports whether an entry of an index has the platform p. A p without a variant names all variants. An entry
// without a platform, or with an unknown one as attestations have, is for all.
//
// Old disks have exactly these entries. Sites rely on that, so the rule must not change.
func (p Platform) Names(image *ocispec.Platform) bool {
	if image == nil || image.OS == "unknown" {
		return true
	}
	of := platformOf(image).normal()
	return p.OS == of.OS && p.Architecture == of.Architecture && (p.Variant == "" || p.Variant == of.Variant)
}

// Runs is like [Platform.Names], but also accepts an entry with a lower variant, or without a variant. A 32-bit build
// does not count for a 64-bit machine, because podman rejects it, and some processors cannot run it.
func (p Platform) Runs(image *ocispec.Platform) bool {
	return p.Names(image) || p.containerdRank(platformOf(image)) >= ownArchitecture || p.podmanRank(platformOf(image)) > 0
}

// Takes returns a filter for the entries of an index that p names, and for those that a runtime on p would pull.
func (p Platform) Takes(index []ocispec.Descriptor) func(*ocispec.Platform) bool {
	ranks := []func(Platform) int{p.containerdRank, p.podmanRank}
	if base := (Platform{OS: p.OS, Architecture: p.Architecture}); base.level() <= p.level() {
		ranks = append(ranks, base.containerdRank) // runtimes often do not detect the variant of their machine
	}

	pulled := map[Platform]bool{}
	for _, rank := range ranks {
		best := 1
		byRank := map[int][]Platform{}
		for _, d := range index {
			if d.Platform != nil {
				image := platformOf(d.Platform)
				n := rank(image)
				best, byRank[n] = max(best, n), append(byRank[n], image)
			}
		}
		for _, image := range byRank[best] {
			pulled[image] = true
		}
	}
	return func(image *ocispec.Platform) bool { return p.Names(image) || pulled[platformOf(image)] }
}

// Prefers returns a filter for the images that p names. If the index has none, it selects those that p takes and runs.
func (p Platform) Prefers(index []ocispec.Descriptor) func(*ocispec.Platform) bool {
	isNamed := func(image *ocispec.Platform) bool { return image != nil && image.OS != "unknown" && p.Names(image) }
	if slices.ContainsFunc(index, func(d ocispec.Descriptor) bool { return isNamed(d.Platform) }) {
		return isNamed
	}

	takes := p.Takes(index)
	return func(image *ocispec.Platform) bool { return !p.Names(image) && takes(image) && p.Runs(image) }
}

// ownArchitecture is the lowest rank that containerd gives to an image with the architecture of the machine.
const ownArchitecture = 1000

// containerdRank follows platforms.Only of containerd, which Docker also uses. The runtime pulls the image with the
// highest rank, and none with the rank 0.
func (p Platform) containerdRank(image Platform) int {
	image = Platform{
		strings.ToLower(cmp.Or(image.OS, "linux")), strings.ToLower(image.Architecture), strings.ToLower(image.Variant),
	}.normal()

	const v9 = 90
	highest := p.level()
	if highest >= v9 && image.level() < v9 {
		highest -= 5 // arm64/v9.0 includes only v8.5
	}
	isLower := image.level() > 0 && image.level() <= highest

	switch {
	case image.OS != p.OS:
		return 0
	case image.Architecture == p.Architecture && (image.Variant == p.Variant || isLower):
		return ownArchitecture + image.level()
	case p.Architecture == "arm64" && image.Architecture == "arm" && isLower:
		return image.level()
	case p.Architecture == "amd64" && image.Architecture == "386":
		return 1
	}
	return 0
}

// podmanRank is like containerdRank for podman and CRI-O. They know no other names of architectures, and lower variants
// only of arm. An image without a variant is their last choice.
func (p Platform) podmanRank(image Platform) int {
	switch {
	case image.OS != p.OS || image.Architecture != p.Architecture:
		return 0
	case image.Variant == "":
		return 1
	case p.Architecture == "arm" && image.level() <= p.level():
		return image.level()
	}
	return 0
}

// level returns 70 for the variant v7, 82 for v8.2, and 0 for a variant of another form. Without a variant, it returns
// the level that containerd assumes.
func (p Platform) level() int {
	assumed := map[string]string{"amd64": "v1", "arm": "v7", "arm64": "v8"}[p.Architecture]
	var major, minor int
	_, _ = fmt.Sscanf(cmp.Or(p.Variant, assumed), "v%d.%d", &major, &minor) // the minor number is optional
	return 10*major + minor
}
